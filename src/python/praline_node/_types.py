"""The options and results of the methods for chains. Results have the keys of the node's JSON."""

from typing import Literal, TypedDict


class ChainOptions(TypedDict, total=False):
    network: str
    """Forks this one of the keyword `networks`, at `block` or at its latest one."""
    block: int
    source: str
    """Copies this chain: `main`, `NAME` or `NAME/branch/BRANCH`."""
    chain_id: int
    hardfork: str
    block_time: float
    ttl: int
    """The seconds without clients after which the chain is deleted; 0: never."""


class ChainSummary(TypedDict):
    name: str
    url: str
    chainId: int
    network: str | None
    forkBlock: int | None
    blockNumber: int
    bytes: int
    expiresAt: int | None
    configured: bool
    asleep: bool


class ForkConflict(TypedDict):
    """A value that both the fork and its network have changed."""

    address: str
    field: Literal["balance", "nonce", "codeHash", "storage"]
    slot: str | None
    before: str
    network: str
    kept: str


class RefreshReport(TypedDict):
    dryRun: bool
    fromBlock: int
    toBlock: int
    keptAccounts: int
    keptSlots: int
    droppedBlocks: int
    droppedTransactions: int
    conflicts: list[ForkConflict]
