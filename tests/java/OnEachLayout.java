import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs each test of a subclass on a new chain of each layout. */
@ParameterizedClass
@EnumSource(Chain.Layout.class)
abstract class OnEachLayout {
  @Parameter Chain.Layout layout;
  @AutoClose Chain chain;

  @BeforeEach
  void startChain() throws Exception {
    chain = new Chain(layout);
  }
}
