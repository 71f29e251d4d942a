import java.nio.file.Files;
import java.nio.file.Path;
import org.web3j.codegen.SolidityFunctionWrapperGenerator;
import tools.jackson.databind.ObjectMapper;

/**
 * Generates web3j's wrappers in the directory {@code contracts}. The input is the output of
 * tests/clients/lib/contracts.mjs.
 */
final class Wrappers {
  public static void main(String[] arguments) throws Exception {
    for (var entry : new ObjectMapper().readTree(System.in).properties()) {
      String abi = entry.getKey() + ".abi";
      String code = entry.getKey() + ".bin";
      Files.writeString(Path.of(abi), entry.getValue().get("abi").toString());
      Files.writeString(Path.of(code), entry.getValue().get("bytecode").asString());
      SolidityFunctionWrapperGenerator.main(
          new String[] {"-a", abi, "-b", code, "-o", ".", "-p", "contracts"});
    }
  }
}
