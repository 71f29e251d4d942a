"""Named chains, sets of their branches, and forks that move."""

import asyncio
import time
from collections.abc import Callable
from pathlib import Path

import pytest
from praline_node import AsyncPralineProvider, PralineError, PralineProvider
from web3 import AsyncWeb3, Web3

ALICE, BOB = (Web3.to_checksum_address(byte * 20) for byte in ("a1", "b0"))
DAY = 86_400

ISOLATED = """
import json, pathlib, pytest, web3

@pytest.fixture(scope="session")
def side_vault(praline_session_w3):
    eth = web3.Web3(praline_session_w3.provider.create_chain("side", chain_id=901)).eth
    artifact = json.loads(pathlib.Path("out/Vault.sol/Vault.json").read_text())
    sent = eth.contract(abi=artifact["abi"], bytecode=artifact["bytecode"]["object"]).constructor().transact()
    return eth.contract(eth.get_transaction_receipt(sent)["contractAddress"], abi=artifact["abi"])

@pytest.mark.parametrize("_", range(3))
def test_deposit(side_vault, praline_chains, _):
    side_vault.functions.deposit().transact({"value": 10})
    balances = {name: w3.eth.get_balance(side_vault.address) for name, w3 in praline_chains.items()}
    assert balances == {"main": 0, "side": 10}

def test_withdraw(side_vault):
    side_vault.functions.withdraw(3).transact()
"""


def days_ahead(provider: PralineProvider) -> int:
    w3 = Web3(provider)
    w3.testing.mine()
    return round((w3.eth.get_block("latest")["timestamp"] - time.time()) / DAY)


def test_chains_are_configured_created_listed_and_deleted() -> None:
    with PralineProvider(chains=[901, 902]) as provider:
        side = provider.chain(901)
        Web3(side).testing.mine(2)
        with provider.create_chain("copy", source="901", chain_id=5, ttl=0) as copy:
            assert [Web3(one).eth.block_number for one in (side, copy, copy.chain("main"))] == [2, 2, 0]
        assert provider.increase_time(DAY, ["copy"]) == ["copy"]
        assert provider.increase_time(DAY) == ["main", "901", "902", "copy"]
        assert [days_ahead(one) for one in (provider, side, copy)] == [1, 1, 2]
        listed = provider.list_chains()[-1]
        assert (listed["url"], listed["chainId"], listed["expiresAt"]) == (copy.url, 5, None)
        assert (provider.delete_chain("copy"), provider.delete_chain("copy")) == (True, False)
        with pytest.raises(PralineError, match="no chain `copy`, only main, 901, 902"):
            provider.chain("copy")
        with pytest.raises(PralineError, match="chainnumber"):
            provider.create_chain("other", chainnumber=5)
    with pytest.raises(ConnectionError):
        side.list_chains()


def test_a_set_has_one_clock_and_lives_as_long_as_a_member() -> None:
    side = PralineProvider(chains=[901, 902]).chain("901")
    member = side.branch(chains=["main"]).chain("main")
    assert sorted(member.increase_time(DAY)) == ["901", "main"]
    assert [days_ahead(one) for one in (member, member.chain("901"), side)] == [1, 1, 0]
    with pytest.raises(PralineError, match="this branch has no chain `902`"):
        member.chain("902")
    with pytest.raises(PralineError, match="is a branch"):
        member.create_chain("other")
    alone = side.branch(chains=True).chain("902")
    assert len(side.make_request("branch_list", [])["result"]) == 2
    del alone
    assert len(side.make_request("branch_list", [])["result"]) == 1


def test_a_fork_of_a_named_network_moves_with_its_changes() -> None:
    async def main(network: PralineProvider) -> None:
        async with AsyncPralineProvider(networks={"base": network.url}) as provider:
            base = await provider.create_chain("pr", network="base", block=1)
            await base.make_request("anvil_setBalance", [ALICE, "0x5"])
            for account in ALICE, BOB:
                network.make_request("anvil_setBalance", [account, "0x7"])
            Web3(network).testing.mine()
            assert (await base.refresh_fork(2, dry_run=True))["toBlock"] == 2
            report = await base.refresh_fork()
            assert (report["fromBlock"], report["toBlock"]) == (1, 3)
            assert [(found["network"], found["kept"]) for found in report["conflicts"]] == [("0x7", "0x5")]
            branches = await provider.branch(chains=True)
            eth = AsyncWeb3(branches.chain("pr")).eth
            assert [await eth.chain_id, await eth.get_balance(ALICE), await eth.get_balance(BOB)] == [313378453, 5, 7]
            assert await branches.increase_time(1) == ["main", "pr"]
            assert await provider.delete_chain("pr")
            assert await provider.list_chains() == []

    with PralineProvider(chain_id=8453) as network:
        Web3(network).testing.mine(2)
        asyncio.run(main(network))


def test_the_guide_passes(python: Callable[..., str]) -> None:
    assert "1 passed" in python("-m", "pytest", "chains.py")


def test_a_contract_of_a_named_chain_follows_each_test(python: Callable[..., str], project: Path) -> None:
    (project / "test_vault.py").write_text(ISOLATED)
    output = python("-m", "pytest", code=1)
    assert "1 failed, 3 passed" in output
    assert "TooMuch(wanted: 3, held: 0)" in output
