import static java.math.BigInteger.ONE;
import static java.math.BigInteger.TEN;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import contracts.Reverter;
import contracts.Token;
import org.junit.jupiter.api.Test;
import org.web3j.protocol.core.DefaultBlockParameter;
import org.web3j.protocol.exceptions.TransactionException;
import org.web3j.tx.ClientTransactionManager;
import org.web3j.tx.gas.StaticEIP1559GasProvider;

/** Uses generated wrappers with each of web3j's ways to send a transaction. */
class WrappersTest extends OnEachLayout {
  @Test
  void deploysWithTheDefaultsWhichSignWithoutAChainId() throws Exception {
    var token = Token.deploy(chain.writer, Chain.ALICE, Chain.GAS, TEN).send();
    assertTrue(token.isValid());
    assertEquals(TEN, token.totalSupply().send());
  }

  @Test
  void sendsWithDynamicFeesAndDecodesTheEvent() throws Exception {
    var price = chain.writer.ethGasPrice().send().getGasPrice();
    var tip = chain.writer.ethMaxPriorityFeePerGas().send().getMaxPriorityFeePerGas();
    var token = chain.token(chain.writer);
    token.setGasProvider(new StaticEIP1559GasProvider(Chain.ID, price, tip, TEN.pow(5)));
    var receipt = token.transfer(Chain.BOB, TEN).send();
    assertEquals("0x2", receipt.getType());
    assertEquals(Chain.BOB, Token.getTransferEvents(receipt).get(0).to);
    assertEquals(10, chain.tokensOfBob());
  }

  @Test
  void letsTheNodeSign() throws Exception {
    var manager = new ClientTransactionManager(chain.writer, Chain.ALICE.getAddress());
    Token.load(chain.tokenAddress, chain.writer, manager, Chain.GAS).transfer(Chain.BOB, ONE).send();
    assertEquals(1, chain.tokensOfBob());
  }

  @Test
  void readsAnEarlierBlock() throws Exception {
    var before = chain.payBob(5).getBlockNumber().subtract(ONE);
    var token = chain.token(chain.reader);
    token.setDefaultBlockParameter(DefaultBlockParameter.valueOf(before));
    assertEquals(Chain.SUPPLY, token.balanceOf(Chain.ALICE.getAddress()).send());
  }

  @Test
  void reportsTheReasonOfARevert() throws Exception {
    var reverter = Reverter.deploy(chain.writer, Chain.signer(chain.writer), Chain.GAS).send();
    var failure = assertThrows(TransactionException.class, reverter.withReason()::send);
    var receipt = failure.getTransactionReceipt().orElseThrow();
    assertEquals("execution reverted: boom", receipt.getRevertReason());
  }
}
