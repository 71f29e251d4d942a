"""eth-tester's backend, with a node in place of py-evm's chain."""

from collections.abc import Callable, Mapping, Sequence
from functools import cache
from typing import Any

import eth_tester
import rlp
from eth_tester.backends.pyevm.main import generate_genesis_state_for_keys
from eth_tester.exceptions import ValidationError
from eth_tester.validation.inbound import validate_inbound_withdrawals

from ._blocks import NodeChain
from ._genesis import new_branch

BLOB_TYPE = b"\x03"


class PyEVMBackend(eth_tester.PyEVMBackend):  # type: ignore[misc]
    """eth-tester's `PyEVMBackend` on a Praline node. Its chain ends with its last reference."""

    chain: NodeChain

    def reset_to_genesis(
        self, genesis_params: Any = None, genesis_state: Any = None, *args: Any, **kwargs: Any
    ) -> None:
        # eth-tester checks the arguments and applies its defaults, which some suites patch.
        original = eth_tester.PyEVMBackend.__new__(eth_tester.PyEVMBackend)
        original.reset_to_genesis(genesis_params, genesis_state, *args, **kwargs)
        if genesis_state is None:
            genesis_state = generate_genesis_state_for_keys(original.account_keys)
        self.chain = NodeChain(new_branch(original.chain, genesis_state), original.chain)
        self.account_keys = original.account_keys

    def revert_to_snapshot(self, snapshot: bytes) -> None:
        self.chain.set_head(snapshot)

    def send_raw_transaction(self, raw_transaction: bytes) -> bytes:
        is_blob = raw_transaction.startswith(BLOB_TYPE)
        for_block, for_node = _blob_encodings(raw_transaction) if is_blob else (raw_transaction, raw_transaction)
        transaction = self.chain.get_transaction_builder().decode(for_block)
        self.chain.apply_transaction(transaction, for_node)
        return bytes(transaction.hash)

    def apply_withdrawals(self, withdrawals_list: Sequence[Mapping[str, Any]]) -> None:
        validate_inbound_withdrawals(withdrawals_list)
        if not hasattr(self.chain.header, "withdrawals_root"):
            raise ValidationError("withdrawals need the rules of Shanghai or a later hardfork")
        self.chain.mine_withdrawals(withdrawals_list)

    def _get_normalized_and_signed_evm_transaction(self, transaction: Mapping[str, Any], *args: Any) -> Any:
        signed = super()._get_normalized_and_signed_evm_transaction(transaction, *args)
        # Without coincurve, recovering the sender takes longer than the rest of the transaction.
        signed.sender = transaction["from"]
        return signed


def _blob_encodings(raw: bytes) -> tuple[bytes, bytes]:
    """Returns a blob transaction without its blobs, and with them in the form of EIP-4844."""
    match rlp.decode(raw[1:]):
        case [list(fields), _version, blobs, commitments, _cell_proofs]:
            # eth-account 0.14 signs with Osaka's proofs, which eth-tester accepts under older rules.
            proofs = list(map(_blob_prover(), blobs, commitments, strict=False))
            return BLOB_TYPE + rlp.encode(fields), BLOB_TYPE + rlp.encode([fields, blobs, commitments, proofs])
        case [list(fields), *_]:
            return BLOB_TYPE + rlp.encode(fields), raw
    return raw, raw


@cache
def _blob_prover() -> Callable[[bytes, bytes], bytes]:
    """Loading the setup takes seconds, and older versions of eth-account keep it elsewhere."""
    import ckzg
    from eth_account.typed_transactions.base import TRUSTED_SETUP

    setup = ckzg.load_trusted_setup(TRUSTED_SETUP, 0)
    return lambda blob, commitment: ckzg.compute_blob_kzg_proof(blob, commitment, setup)
