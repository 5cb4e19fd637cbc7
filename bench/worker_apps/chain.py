"""chain ADDRESS [CLIENTS SECONDS STEPS]: runs the workflow of app.py with the SDK's client."""

import asyncio
import pathlib
import sys
import uuid

import troupe
from app import chain

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))

from comparison import chain_load  # noqa: E402


async def main(address: str, *load: str) -> None:
    async with troupe.AsyncClient(endpoints=address) as client:

        async def run_chain(value: int, steps: int) -> int:
            run = client.workflow(chain, uuid.uuid4().hex)
            await run.start(value, steps)
            return await run.result()

        await chain_load.report(run_chain, *load)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
