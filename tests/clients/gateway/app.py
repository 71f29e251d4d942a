"""Sends transactions and listens to a Counter, and stops sending when its input closes.

app.py SOURCE SENDER CONTRACT, where SOURCE is a URL, or code that defines `w3`.
"""

import asyncio
import select
import sys

from web3 import AsyncWeb3, HTTPProvider, Web3, WebSocketProvider

source, sender, contract = sys.argv[1], *map(Web3.to_checksum_address, sys.argv[2:])
CALL = {"from": sender, "to": contract, "data": Web3.keccak(text="increment()")[:4], "gas": 100_000}


async def send_all(send):
    print("listening")
    while not select.select([sys.stdin], [], [], 0)[0]:
        await send()
        print("sent")
        await asyncio.sleep(0.1)
    print("finished")


async def over_socket():
    async def listen():
        async for message in w3.socket.process_subscriptions():
            print("heard", Web3.to_int(message["result"]["data"]))

    async with AsyncWeb3(WebSocketProvider(source)) as w3:
        await w3.eth.subscribe("logs", {"address": contract})
        await asyncio.gather(listen(), send_all(lambda: w3.eth.send_transaction(CALL)))


async def over_http(w3):
    async def listen():
        while True:
            for entry in logs.get_new_entries():
                print("heard", Web3.to_int(entry["data"]))
            await asyncio.sleep(0.1)

    logs = w3.eth.filter({"address": contract})
    await asyncio.gather(listen(), send_all(lambda: asyncio.to_thread(w3.eth.send_transaction, CALL)))


if source.startswith("ws:"):
    asyncio.run(over_socket())
elif source.startswith("http:"):
    asyncio.run(over_http(Web3(HTTPProvider(source))))
else:
    recipe = {}
    exec(source, recipe)  # noqa: S102
    asyncio.run(over_http(recipe["w3"]))
