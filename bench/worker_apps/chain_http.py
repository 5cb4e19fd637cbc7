"""chain_http SYSTEM ADDRESS CLIENTS SECONDS STEPS: runs the workflow `chain` over plain HTTP, so
that Troupe and Restate get the same client."""

import asyncio
import json
import pathlib
import re
import sys
import uuid
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))

from comparison import chain_load  # noqa: E402

LENGTH = re.compile(rb"(?i)content-length: (\d+)")


async def main(system: str, address: str, *load: str) -> None:
    idle: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []

    async def post(path: str, body: str, header: str = "") -> Any:
        reader, writer = idle.pop() if idle else await asyncio.open_connection(*address.split(":"))
        writer.write(f"POST {path} HTTP/1.1\r\nHost: {address}\r\nContent-Length: {len(body)}\r\n"
                     f"Content-Type: application/json\r\n{header}\r\n{body}".encode())
        head = await reader.readuntil(b"\r\n\r\n")
        response = await reader.readexactly(int(LENGTH.findall(head)[0]))
        if head.split()[1] != b"200":
            raise RuntimeError(f"{path}: status {head.split()[1].decode()}: {response.decode()}")
        idle.append((reader, writer))
        return json.loads(response)

    async def run_chain(value: int, steps: int) -> int:
        key, given = uuid.uuid4().hex, json.dumps({"value": value, "steps": steps})
        if system == "Restate":
            return int(await post(f"/chain/{key}/run", given))
        await post(f"/actors/v1/bench/chain/{key}/start", given)
        status = await post(f"/actors/v1/bench/chain/{key}/status", "{}", "Prefer: wait=60\r\n")
        return int(status["result"])

    await chain_load.report(run_chain, *load)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
