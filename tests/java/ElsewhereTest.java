import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.web3j.protocol.Web3j;
import org.web3j.protocol.http.HttpService;

/** Sends the guide's transactions under Amsterdam, and to geth. */
class ElsewhereTest {
  @Test
  void underAmsterdam() throws Exception {
    try (var node = new Praline(1, "--geth-limits", "--hardfork=amsterdam")) {
      payAt(node.url("node1"));
    }
  }

  @Test
  @EnabledIfEnvironmentVariable(named = "PRALINE_GETH", matches = ".+")
  void onGeth() throws Exception {
    var geth = new ProcessBuilder(System.getenv("PRALINE_GETH"), "-hardfork=amsterdam").start();
    try {
      payAt(geth.inputReader().readLine());
    } finally {
      geth.destroyForcibly().waitFor();
    }
  }

  private static void payAt(String url) throws Exception {
    var web3j = Web3j.build(new HttpService(url));
    var shop = PaymentTest.deployShop(web3j);
    PaymentTest.send(web3j, shop, "0x", 7);
    assertEquals(7, PaymentTest.total(web3j, shop));
    web3j.shutdown();
  }
}
