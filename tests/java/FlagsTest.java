import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import contracts.Token;
import org.junit.jupiter.api.Test;
import org.web3j.protocol.exceptions.TransactionException;

/** Tests the flags that change what web3j sees. */
class FlagsTest {
  @Test
  void gethLimitsRefusesTheDefaultSignatures() throws Exception {
    try (var chain = new Chain(Chain.Layout.THREE_NODES, "--geth-limits")) {
      var deployment = Token.deploy(chain.writer, Chain.ALICE, Chain.GAS, Chain.SUPPLY);
      var message = assertThrows(TransactionException.class, deployment::send).getMessage();
      assertTrue(message.contains("only replay-protected"), message);
    }
  }

  @Test
  void likeHardhatDeliversEachEventOnce() throws Exception {
    try (var chain = new Chain(Chain.Layout.THREE_NODES, "--like", "hardhat")) {
      FlowablesTest.assertEachEventArrivesOnce(chain);
    }
  }
}
