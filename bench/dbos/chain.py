"""chain ADDRESS: runs workflows on DBOS, with the PostgreSQL at ADDRESS, for each load in its
input. It calls them directly, without a queue or a remote client, which is DBOS's fastest way."""

import asyncio
import concurrent.futures
import os
import pathlib
import sys

from dbos import DBOS

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent))

from comparison import chain_load  # noqa: E402

THREADS = 32


@DBOS.step()
def add_one(value: int) -> int:
    return value + 1


@DBOS.workflow()
def chain(value: int, steps: int) -> int:
    for _ in range(steps):
        value = add_one(value)
    return value


def main(address: str) -> None:
    url = f"postgresql://postgres@{address}/postgres?sslmode=disable&gssencmode=disable"
    DBOS(config={"name": "bench", "system_database_url": url, "sys_db_pool_size": THREADS,
                 "executor_id": str(os.getpid()), "enable_otlp": False, "log_level": "WARNING"})
    DBOS.launch()
    with concurrent.futures.ThreadPoolExecutor(THREADS) as threads:
        asyncio.run(chain_load.report(
            lambda value, steps: asyncio.wrap_future(threads.submit(chain, value, steps))))
    DBOS.destroy()


if __name__ == "__main__":
    main(*sys.argv[1:])
