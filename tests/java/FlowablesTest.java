import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.web3j.protocol.core.DefaultBlockParameterName.EARLIEST;
import static org.web3j.protocol.core.DefaultBlockParameterName.LATEST;

import io.reactivex.Flowable;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.web3j.protocol.Web3j;
import org.web3j.protocol.websocket.WebSocketService;

/** Follows the chain at one node with web3j's flowables, while another node takes the writes. */
class FlowablesTest extends OnEachLayout {
  /** Subscribes at once, so that nothing is missed before the caller waits for the result. */
  private static <T> Future<T> next(Flowable<T> flowable) {
    return flowable.firstOrError().toFuture();
  }

  @Test
  void deliversEachEventOnce() throws Exception {
    assertEachEventArrivesOnce(chain);
  }

  static void assertEachEventArrivesOnce(Chain chain) throws Exception {
    chain.payBob(1);
    var events = chain.token(chain.reader).transferEventFlowable(EARLIEST, LATEST);
    var values = next(events.map(event -> event.value.longValue()).buffer(4));
    chain.payBob(2);
    chain.payBob(3);
    assertEquals(List.of(Chain.SUPPLY.longValue(), 1L, 2L, 3L), values.get());
  }

  @Test
  void deliversNewBlocksAndTransactions() throws Exception {
    var block = next(chain.reader.blockFlowable(false));
    var mined = next(chain.reader.transactionFlowable());
    var pending = next(chain.reader.pendingTransactionFlowable());
    var receipt = chain.payBob(1);
    assertEquals(receipt.getBlockHash(), block.get().getBlock().getHash());
    assertEquals(receipt.getTransactionHash(), mined.get().getHash());
    assertEquals(receipt.getTransactionHash(), pending.get().getHash());
  }

  @Test
  void replaysPastBlocks() throws Exception {
    chain.payBob(1);
    var blocks = chain.reader.replayPastBlocksFlowable(EARLIEST, LATEST, true);
    var sizes = blocks.map(block -> block.getBlock().getTransactions().size());
    assertEquals(List.of(0, 1, 1), sizes.toList().blockingGet());
  }

  @Test
  void notifiesOverAWebSocket() throws Exception {
    var socket = new WebSocketService(chain.cluster.url("node1").replace("http", "ws"), false);
    socket.connect();
    var web3j = Web3j.build(socket);
    try {
      // A follower that is behind would announce an earlier block. A read makes it catch up.
      web3j.ethBlockNumber().send();
      var head = next(web3j.newHeadsNotifications());
      var log = next(web3j.logsNotifications(List.of(chain.tokenAddress), List.of()));
      // web3j does not tell when a subscription has begun, so pay until both have noticed.
      var blocks = new HashSet<String>();
      while (!head.isDone() || !log.isDone()) {
        blocks.add(chain.payBob(1).getBlockHash());
      }
      assertTrue(blocks.contains(head.get().getParams().getResult().getHash()));
      assertTrue(blocks.contains(log.get().getParams().getResult().getBlockHash()));
    } finally {
      web3j.shutdown();
    }
  }
}
