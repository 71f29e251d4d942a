"""Sends and watches with web3.py until its input ends. Prints a line for each event: `sent HASH`, `failed REASON`, `log HASH`."""

import sys
import threading
import time

from web3 import Web3
from web3.middleware import SignAndSendRawMiddlewareBuilder

url, key, contract = sys.argv[1:]
w3 = Web3(Web3.HTTPProvider(url))
account = w3.eth.account.from_key(key)
w3.middleware_onion.inject(SignAndSendRawMiddlewareBuilder.build(account), layer=0)
logs = w3.eth.filter({"address": contract})
sending = threading.Event()
lock = threading.Lock()


def say(line):
    with lock:
        print(line, flush=True)


def send():
    sending.wait()
    while sending.is_set():
        try:
            sent = w3.eth.send_transaction({"from": account.address, "to": contract, "gas": 50_000})
            say(f"sent {sent.to_0x_hex()}")
        except Exception as error:  # noqa: BLE001
            say(f"failed {error!r}")
        time.sleep(0.2)
    say("done")


def watch():
    while True:
        for log in logs.get_new_entries():
            say(f"log {log['transactionHash'].to_0x_hex()}")
        time.sleep(0.25)


for work in (send, watch):
    threading.Thread(target=work, daemon=True).start()
say("ready")
sys.stdin.readline()
sending.set()
sys.stdin.readline()
sending.clear()
sys.stdin.read()
