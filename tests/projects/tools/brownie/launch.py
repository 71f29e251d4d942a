"""Lets Brownie start `ganache-cli` on the port of the first argument, with its own flags."""

import sys

from brownie import accounts, chain, network
from brownie._config import CONFIG

CONFIG.networks["ganache-cli"]["cmd_settings"]["port"] = int(sys.argv[1])
network.connect("ganache-cli")
stranger = accounts.at("0x" + "12" * 20, force=True)
accounts[0].transfer(stranger, 1000)
chain.snapshot()
stranger.transfer(accounts[1], 400)
spent = stranger.balance()
chain.revert()
print("result:", accounts[0].address, spent, stranger.balance())
network.disconnect()
