"""The blocks of a backend, as eth-tester reads them from py-evm's chain. The node executes and mines them.

A snapshot of eth-tester is a block's hash, and stays valid after any revert. So every block is kept here, and a revert
gives the node the blocks that it no longer has.
"""

from collections.abc import Mapping, Sequence
from types import SimpleNamespace
from typing import Any

import rlp
from eth.db.trie import make_trie_root_and_nodes
from eth.exceptions import HeaderNotFound
from eth.vm.forks.shanghai.withdrawals import Withdrawal
from eth_utils.address import to_canonical_address
from eth_utils.conversions import to_hex
from eth_utils.hexadecimal import decode_hex

from .. import _stacks
from .._chain import Chain
from .._errors import PralineError
from ._state import EstimateState, PartOfPyEvm, State, fields_json, refusal

# The cheats that give the node's next block these fields of the pending header.
ONE_BLOCK_CHEATS = {"timestamp": "evm_setNextBlockTimestamp", "base_fee_per_gas": "anvil_setNextBlockBaseFeePerGas"}
LASTING_CHEATS = {"gas_limit": "evm_setBlockGasLimit", "coinbase": "anvil_setCoinbase"}


class Vm(PartOfPyEvm):
    def __init__(self, state: State) -> None:
        self.state = state


class NodeChain(PartOfPyEvm):
    def __init__(self, branch: Chain, original: Any) -> None:
        """`original` is py-evm's chain, which stays at its genesis block and provides the types of the hardfork."""
        self._branch, self._original = branch, original
        self._vm = original.get_vm()
        self._chain_id: int = original.chain_id
        self.gas_estimator = original.gas_estimator
        self.get_vm_class_for_block_number = original.get_vm_class_for_block_number
        self.get_transaction_builder = self._vm.get_transaction_builder
        self.create_transaction = self._vm.create_transaction
        self.create_unsigned_transaction = self._vm.create_unsigned_transaction
        self._canonical: list[Any] = []
        self._known: dict[bytes, Any] = {}
        self._receipts: dict[bytes, list[SimpleNamespace]] = {}
        self._cheated: dict[str, object] = {}
        self._append(original.get_canonical_block_by_number(0))

    @property
    def chain_id(self) -> int:
        return self._chain_id

    @chain_id.setter
    def chain_id(self, chain_id: int) -> None:
        self._branch.call("anvil_setChainId", chain_id)
        self._chain_id = chain_id

    def _append(self, block: Any) -> None:
        self._canonical.append(block)
        self._known[block.hash] = block
        self._begin_block()

    def _begin_block(self) -> None:
        head = self.get_canonical_head()
        self.header = self._original.create_header_from_parent(head)
        self._pending: list[Any] = []
        self._latest = self._state(head, hex(head.block_number))
        for field in ONE_BLOCK_CHEATS:
            self._cheated.pop(field, None)

    def _state(self, header: Any, block: str) -> State:
        return State(self._branch, self._original, header, block)

    def _send_header(self) -> None:
        """eth-tester and suites travel in time by replacing `header`."""
        for field, cheat in (ONE_BLOCK_CHEATS | LASTING_CHEATS).items():
            value = getattr(self.header, field, None)
            if value != self._cheated.get(field):
                self._branch.call(cheat, to_hex(value))
                self._cheated[field] = value

    def set_header_timestamp(self, timestamp: int) -> None:
        self.header = self.header.copy(timestamp=timestamp)

    def get_block(self) -> Any:
        return self._vm.get_block_class()(self.header, self._pending, [])

    def get_canonical_head(self) -> Any:
        return self._canonical[-1].header

    def get_canonical_block_by_number(self, number: int) -> Any:
        if not 0 <= number < len(self._canonical):
            raise HeaderNotFound(f"there is no block {number}")
        return self._canonical[number]

    def get_canonical_block_header_by_number(self, number: int) -> Any:
        return self.get_canonical_block_by_number(number).header

    def get_block_by_hash(self, block_hash: bytes) -> Any:
        if block_hash not in self._known:
            raise HeaderNotFound(f"there is no block {to_hex(block_hash)}")
        return self._known[block_hash]

    def get_ancestors(self, limit: int, header: Any) -> tuple[Any, ...]:
        return tuple(reversed(self._canonical[max(0, header.block_number - limit) : header.block_number]))

    def get_vm(self, at_header: Any = None) -> Vm:
        if at_header is self._latest.header:
            return Vm(self._latest)
        if at_header is None or at_header is self.header:
            self._send_header()
            return Vm(self._state(self.header, "pending"))
        return Vm(self._state(at_header, hex(at_header.block_number)))

    @property
    def chaindb(self) -> NodeChain:
        """A block asks this object for its receipts."""
        return self

    def get_receipts(self, header: Any, _builder: object) -> list[SimpleNamespace]:
        if header is self.header:
            return self._read_receipts("pending")
        if header.hash not in self._receipts:
            self._receipts[header.hash] = self._read_receipts(to_hex(header.hash))
        return self._receipts[header.hash]

    def _read_receipts(self, block: str) -> list[SimpleNamespace]:
        receipts = self._branch.call("eth_getBlockReceipts", block)
        if _stacks.current and block != "pending":
            for receipt in receipts:
                _stacks.current.notice_receipt(self._branch, receipt)
        return list(map(_receipt, receipts))

    def estimate_gas(self, transaction: Any, at_header: Any = None) -> int:
        """As in py-evm, the transaction runs in the block after `at_header`, which has no base fee."""
        parent = at_header or self.get_canonical_head()
        header = self._vm.create_header_from_parent(parent, coinbase=parent.coinbase)
        if hasattr(header, "base_fee_per_gas"):
            header = header.copy(base_fee_per_gas=0)
        state = EstimateState(self._branch, self._original, header, hex(parent.block_number))
        return int(self.gas_estimator(state, transaction))

    def apply_transaction(self, transaction: Any, raw: bytes | None = None) -> None:
        """Adds a transaction to the pending block. `raw` is its encoding with blobs."""
        gas_used = self._read_receipts("pending")[-1].gas_used if self._pending else 0
        self._vm.validate_transaction_against_header(self.header.copy(gas_used=gas_used), transaction)
        self.get_vm().state.validate_transaction(transaction)
        response = _stacks.request(self._branch, "eth_sendRawTransaction", [to_hex(raw or transaction.encode())])
        if "error" in response:
            raise refusal(response["error"])
        # A block takes only the classes of its own hardfork, but signing returns those of an older one.
        included = self.get_transaction_builder().decode(transaction.encode())
        included.sender = transaction.sender
        self._pending.append(included)

    def mine_block(self, coinbase: bytes | None = None) -> Any:
        if coinbase not in (None, self.header.coinbase):
            self.header = self.header.copy(coinbase=coinbase)
        self._send_header()
        self._branch.call("evm_mine")
        header, transactions, *_ = rlp.decode(decode_hex(self._branch.call("debug_getRawBlock", "latest")))
        if len(transactions) != len(self._pending):
            problem = f"only {len(transactions)} of {len(self._pending)} transactions fit into the block"
            self._branch.call("anvil_rollback", 1)
            self.set_head(self.get_canonical_head().hash)
            raise PralineError(problem)
        self._append(self._vm.get_block_class()(type(self.header).deserialize(header), self._pending, []))
        return self._canonical[-1]

    def mine_withdrawals(self, entries: Sequence[Mapping[str, Any]]) -> None:
        """The node mines no withdrawals, but it builds such a block on request, and imports it."""
        withdrawals = [Withdrawal(**{**entry, "address": to_canonical_address(entry["address"])}) for entry in entries]
        self._send_header()
        header = self.header
        fields = {"timestamp": header.timestamp, "prev_randao": header.mix_hash}
        if hasattr(header, "parent_beacon_block_root"):
            fields["parent_beacon_block_root"] = header.parent_beacon_block_root
        attributes = fields_json({**fields, "suggested_fee_recipient": header.coinbase})
        attributes["withdrawals"] = [fields_json(withdrawal.as_dict()) for withdrawal in withdrawals]
        built = self._branch.call("testing_buildBlockV1", to_hex(header.parent_hash), attributes, [])
        header = header.copy(
            state_root=decode_hex(built["executionPayload"]["stateRoot"]),
            withdrawals_root=make_trie_root_and_nodes(withdrawals)[0],
        )
        block = self._vm.get_block_class()(header, [], [], withdrawals)
        self._known[block.hash] = block
        self.set_head(block.hash)

    def set_head(self, block_hash: bytes) -> None:
        """Makes any known block the newest one, and empties the pending block."""
        block, missing = self.get_block_by_hash(block_hash), []
        while block.number >= len(self._canonical) or self._canonical[block.number].hash != block.hash:
            missing.append(block)
            block = self._known[block.header.parent_hash]
        if depth := len(self._canonical) - 1 - block.number:
            self._branch.call("anvil_rollback", depth)
            del self._canonical[-depth:]
        self._branch.call("anvil_dropAllTransactions")
        self._cheated.clear()
        self._begin_block()
        for block in reversed(missing):
            self._branch.call("cluster_importBlocks", to_hex(rlp.encode(block)))
            self._append(block)


def _receipt(receipt: Mapping[str, Any]) -> SimpleNamespace:
    logs = [
        SimpleNamespace(
            address=decode_hex(log["address"]),
            topics=[int(topic, 16) for topic in log["topics"]],
            data=decode_hex(log["data"]),
        )
        for log in receipt["logs"]
    ]
    # From Byzantium on, the status takes the place of the state root.
    outcome = decode_hex(receipt["root"]) if "root" in receipt else b"\x01" * int(receipt["status"], 16)
    return SimpleNamespace(state_root=outcome, gas_used=int(receipt["cumulativeGasUsed"], 16), logs=logs)
