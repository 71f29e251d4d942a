import contracts.Token;
import java.io.IOException;
import java.math.BigInteger;
import java.util.concurrent.Executors;
import org.web3j.crypto.Credentials;
import org.web3j.protocol.Web3j;
import org.web3j.protocol.core.methods.response.TransactionReceipt;
import org.web3j.protocol.http.HttpService;
import org.web3j.tx.RawTransactionManager;
import org.web3j.tx.TransactionManager;
import org.web3j.tx.gas.ContractGasProvider;
import org.web3j.tx.gas.DefaultGasProvider;

/** Three nodes with a token that Alice holds. On a fork, the token is older than the fork. */
final class Chain implements AutoCloseable {
  enum Layout {
    THREE_NODES,
    FORK
  }

  static final long ID = 31337;
  static final BigInteger SUPPLY = BigInteger.valueOf(1_000_000);
  static final ContractGasProvider GAS = new DefaultGasProvider();
  static final Credentials ALICE =
      Credentials.create("0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80");
  static final String BOB = "0x70997970c51812dc3a010c7d01b50e0d17dc79c8";

  final Praline cluster;
  // The two clients talk to different nodes.
  final Web3j writer;
  final Web3j reader;
  final String tokenAddress;
  private final Praline origin;

  Chain(Layout layout, String... flags) throws Exception {
    origin = new Praline(layout == Layout.FORK ? 1 : 3, flags);
    var deployer = connect(origin.url("node1"));
    tokenAddress = Token.deploy(deployer, signer(deployer), GAS, SUPPLY).send().getContractAddress();
    deployer.shutdown();
    cluster = layout == Layout.FORK ? new Praline(3, "--fork-url", origin.url("node1")) : origin;
    writer = connect(cluster.url("node2"));
    reader = connect(cluster.url("node3"));
  }

  private static Web3j connect(String url) {
    return Web3j.build(new HttpService(url), 20, Executors.newSingleThreadScheduledExecutor());
  }

  /** Asks for each receipt only once, because a miss would cost users a sleep of 15 seconds. */
  static TransactionManager signer(Web3j web3j) {
    return new RawTransactionManager(web3j, ALICE, ID, 1, 0);
  }

  Token token(Web3j web3j) {
    return Token.load(tokenAddress, web3j, signer(web3j), GAS);
  }

  TransactionReceipt payBob(long amount) throws Exception {
    return token(writer).transfer(BOB, BigInteger.valueOf(amount)).send();
  }

  long tokensOfBob() throws Exception {
    return token(reader).balanceOf(BOB).send().longValueExact();
  }

  @Override
  public void close() throws IOException {
    writer.shutdown();
    reader.shutdown();
    cluster.close();
    origin.close();
  }
}
