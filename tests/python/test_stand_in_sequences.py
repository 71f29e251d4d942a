"""Runs seeded sequences on eth-tester and on its stand-in, and compares every result and exception.

PRALINE_TESTER_SEEDS sets the number of sequences.
"""

import os
import re
from collections.abc import Mapping
from random import Random

import eth_tester
import pytest
import web3
from praline_node import tester as stand_in

STEPS = 120
# From a time in the future, each block is one second after its parent, whatever the clock says.
GENESIS_TIME = 4_000_000_000
# py-evm lacks the system contracts, and makes up other values for the beacon chain.
INCOMPARABLE = {"stateRoot", "mixHash", "parentBeaconBlockRoot"}
# The message of a halt lacks py-evm's positions and amounts.
HALT = re.compile(r"(Invalid opcode 0x\w+).*|(Out of gas|\('Net-metered SSTORE).*")
GWEI = 10**9
# Stores its first word of input, logs its context with that word as the topic, and returns the context:
# TIMESTAMP, NUMBER, BASEFEE, GASPRICE, CHAINID, SELFBALANCE, GAS and whether BLOCKHASH knows the parent.
CONTEXT = ["42", "43", "48", "3a", "46", "47", "5a", "600143034015"]
PROBE = "".join(f"{code}60{32 * place:02x}52" for place, code in enumerate(CONTEXT))
PROBE += "600035600055" + "6000356101006000a1" + "6101006000f3"
PROBE_CREATION = f"0x60{len(PROBE) // 2:02x}80600b6000396000f3{PROBE}"


class Player:
    """Takes random steps. Two players with one seed take the same ones for as long as their chains agree."""

    def __init__(self, module, provider, seed, deploy):
        genesis = module.PyEVMBackend.generate_genesis_params({"timestamp": GENESIS_TIME})
        self.tester = module.EthereumTester(module.PyEVMBackend(genesis))
        # eth-tester begins with one list for all instances.
        self.tester._pending_transactions = []
        self.w3 = web3.Web3(provider(self.tester))
        self.eth, self.random = self.w3.eth, Random(seed)
        self.pick = self.random.choice
        self.reverter = deploy(self.w3, "Reverter.json").functions
        self.sent = [self.eth.send_transaction({"data": PROBE_CREATION})]
        self.probe = self.eth.get_transaction_receipt(self.sent[0])["contractAddress"]
        self.snapshots, self.filters, self.hashes = [self.tester.take_snapshot()], [self.eth.filter({})], {}
        self.tester.add_account("0x" + "12" * 32)

    def account(self):
        return self.eth.accounts[self.pick([0, 0, 0, 1, 1, 2, 2, -1])]

    def block(self):
        return self.pick(["latest", "latest", "pending", "earliest", self.random.randrange(self.eth.block_number + 2)])

    def transaction(self):
        sender = self.account()
        target = self.pick(
            [{"to": self.probe, "data": f"0x{self.random.randrange(3):064x}"}] * 4
            + [{"to": self.account()}, {"data": PROBE_CREATION}, {}]
        )
        extra = self.pick(
            [{}] * 6
            + [{"value": value} for value in (1, 10**18, 10**25)]
            + [{"gas": gas} for gas in (20_000, 23_000, 200_000, 200_000, 40_000_000)]
            + [{"gasPrice": price} for price in (1, 3 * GWEI)]
            + [{"maxFeePerGas": 5 * GWEI, "maxPriorityFeePerGas": 7}, {"maxPriorityFeePerGas": GWEI}]
            + [{"nonce": max(0, self.eth.get_transaction_count(sender) + self.pick([-1, 0, 1]))}]
            + [{"gasPrice": GWEI, "accessList": [{"address": self.probe, "storageKeys": [f"0x{0:064x}"]}]}]
        )
        return {"from": sender, **target, **extra}

    def send(self):
        self.sent.append(self.eth.send_transaction(self.transaction()))
        return self.eth.get_transaction(self.sent[-1])

    def send_raw(self):
        key = self.pick(self.tester.backend.account_keys[:3])
        nonce = self.eth.get_transaction_count(key.public_key.to_checksum_address()) + self.pick([0, 0, 0, 1])
        fees = self.pick([{"gasPrice": 2 * GWEI}, {"maxFeePerGas": 2 * GWEI, "maxPriorityFeePerGas": 1}])
        fields = {"to": self.probe, "gas": 99_000, "nonce": nonce, "chainId": self.eth.chain_id, **fees}
        self.sent.append(self.eth.send_raw_transaction(self.eth.account.sign_transaction(fields, key)[0]))
        return self.sent[-1]

    def call(self):
        return self.eth.call(self.transaction(), self.block())

    def estimate(self):
        return self.eth.estimate_gas(self.transaction(), self.pick(["latest", self.eth.block_number - 1]))

    def fail(self):
        names = ["withReason", "withCustomError", "withNothing", "withInvalidOpcode"]
        function = self.pick([self.reverter[name]() for name in names] + [self.reverter.withOverflow(1)])
        return self.pick([function.call, function.transact, lambda: function.transact({"gas": 99_000})])()

    def read_receipt(self):
        return self.eth.get_transaction_receipt(self.pick(self.sent[-3:]))

    def read_block(self):
        return self.eth.get_block(self.block(), self.pick([True, False])), self.tester.get_fee_history(3)

    def read_state(self):
        address, block = self.pick([self.account(), self.probe, "0x" + "00" * 20]), self.block()
        reads = self.eth.get_balance, self.eth.get_transaction_count, self.eth.get_code
        return [read(address, block) for read in reads], self.eth.get_storage_at(self.probe, 0, block)

    def mine(self):
        return self.tester.mine_blocks(self.pick([1, 3]))

    def travel(self):
        return self.tester.time_travel(self.eth.get_block("latest")["timestamp"] + self.pick([0, 1, 2, 1000]))

    def switch_mining(self):
        if self.random.random() < 0.4:
            return self.tester.disable_auto_mine_transactions()
        return self.tester.enable_auto_mine_transactions()

    def snapshot(self):
        self.snapshots.append(self.tester.take_snapshot())

    def revert(self):
        # eth-tester would keep the waiting transactions, and could never mine those that the revert makes invalid.
        self.tester.enable_auto_mine_transactions()
        self.tester.revert_to_snapshot(self.pick([*self.snapshots, 999]))
        return self.eth.get_block("latest")

    def watch(self):
        logs = {"fromBlock": self.pick([0, "latest", "pending"]), "topics": self.pick([[], [f"0x{1:064x}"]])}
        self.filters.append(self.eth.filter(self.pick(["latest", "pending", logs, logs])))

    def poll(self):
        watched = self.pick(self.filters)
        return self.pick([watched.get_new_entries, watched.get_all_entries, lambda: self.eth.get_logs({})])()

    def step(self):
        writes = [self.send] * 5 + [self.send_raw, self.fail, self.mine, self.travel, self.switch_mining]
        reads = [self.call, self.estimate, self.read_receipt, self.read_block, self.read_state, self.poll]
        action = self.pick([*writes, *reads, *reads, self.snapshot, self.revert, self.watch])
        try:
            result = action()
        except Exception as error:  # noqa: BLE001
            return action.__name__, type(error), HALT.sub(lambda halt: halt[1] or "Out of gas", str(error))
        for number in *range(self.eth.block_number + 1), "pending":
            self.hashes[self.tester.backend.get_block_by_number(number, False)["hash"]] = f"block {number}"
        return action.__name__, None, self.comparable(result)

    def comparable(self, value):
        if isinstance(value, Mapping):
            return {key: self.comparable(item) for key, item in value.items() if key not in INCOMPARABLE}
        if isinstance(value, list | tuple):
            return list(map(self.comparable, value))
        if isinstance(value, str) and len(value) == 66:
            return self.hashes.get(bytes.fromhex(value[2:]), value)
        return self.hashes.get(value, value)


@pytest.mark.parametrize("seed", range(int(os.environ.get("PRALINE_TESTER_SEEDS", "4"))))
def test_a_sequence_has_the_results_of_eth_tester(seed, deploy):
    real = Player(eth_tester, web3.EthereumTesterProvider, seed, deploy)
    own = Player(stand_in, stand_in.EthereumTesterProvider, seed, deploy)
    successes = 0
    for step in range(STEPS):
        expected = real.step()
        assert own.step() == expected, f"step {step}"
        successes += expected[1] is None
    assert successes > STEPS / 2
