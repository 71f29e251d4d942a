"""Prints the signature of "hi" that each server makes.

connect.py web3|websocket-client URL ACCOUNT...
"""

import asyncio
import json
import sys
from contextlib import closing


def with_web3(url: str, account: str) -> str:
    from web3 import AsyncWeb3, Web3, WebSocketProvider

    address = Web3.to_checksum_address(account)
    if url.startswith("http"):
        return Web3(Web3.HTTPProvider(url)).eth.sign(address, text="hi").to_0x_hex()

    async def over_socket() -> str:
        async with AsyncWeb3(WebSocketProvider(url)) as w3:
            return (await w3.eth.sign(address, text="hi")).to_0x_hex()

    return asyncio.run(over_socket())


def with_websocket_client(url: str, account: str) -> str:
    from websocket import create_connection

    with closing(create_connection(url)) as socket:
        call = {"jsonrpc": "2.0", "id": 1, "method": "eth_sign", "params": [account, "0x6869"]}
        socket.send(json.dumps(call))
        return json.loads(socket.recv())["result"]


sign = {"web3": with_web3, "websocket-client": with_websocket_client}[sys.argv[1]]
for pair in zip(sys.argv[2::2], sys.argv[3::2], strict=True):
    print(sign(*pair))
