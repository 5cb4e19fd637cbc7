"""The cache of rows against a model of a node, against simulated nodes, and across a restore."""

import asyncio
import copy
import os
import random
import subprocess
from concurrent.futures import Future
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest

import troupe
from troupe._worker import row_cache
from troupe._worker.row_cache import CachedReader, RowCache
from troupe._worker.table_reads import TableReads
from troupe.testing import Cluster

Json = dict[str, Any]
needs_nodes = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
KEYS = [0, 1, 2, 2 ** 60]


class Node:
    """A stamp is an index in `states`. Each actor and table adds its name to the values."""

    def __init__(self, *states: dict[int, Any]) -> None:
        self.states = list(states)
        self.verbs: list[str] = []
        self.random = random.Random(1)

    def wait(self, read: Json) -> Json:
        self.verbs.append(read["do"])
        rows = self.states[int(read["stamp"])]
        keys = [read["row"]] if "row" in read else sorted(rows)
        if "since" in read:
            known = self.states[int(read["since"])]
            keys += [key for key in KEYS
                     if key not in keys and known.get(key, ...) != rows.get(key, ...)]
        return {"more": False, "rows": [
            [key if key < 2 ** 53 else str(key),
             *([[read["type"], read["key"], read["table"], rows[key]]] if key in rows else [])]
            for key in keys if key in rows or "since" in read]}

    async def ask(self, read: Json) -> Json:
        """Responds in any order, and sometimes fails or omits the changes."""
        for _ in range(self.random.randrange(4)):
            await asyncio.sleep(0)
        result, fault = self.wait(read), self.random.randrange(12)
        if fault == 0 and "since" in read:
            return {"rows": result["rows"][:1], "more": True}
        return {"stale": True} if fault == 1 else result


def get(stamp: int, row: int) -> Json:
    return {"do": "get", "type": "T", "key": "k", "table": "t", "stamp": str(stamp), "row": row}


@pytest.mark.parametrize("lists_changes, bytes_max", [(True, 1 << 20), (True, 8000), (False, 8000)])
def test_concurrent_turns_each_read_the_rows_of_their_stamp(
        monkeypatch: pytest.MonkeyPatch, lists_changes: bool, bytes_max: int) -> None:
    monkeypatch.setattr(row_cache, "_BYTES_MAX", bytes_max)
    monkeypatch.setattr(row_cache, "_ENTRY_BYTES_MAX", 400)
    choose = random.Random(2).choice
    node = Node(*({choose(KEYS): choose([None, 1, 2, "x" * 400]) for _ in KEYS} for _ in range(4)))
    cache, reference = RowCache(), copy.deepcopy(node)

    async def run_turns() -> None:
        for _ in range(150):
            reader = CachedReader(cache, node, lists_changes, is_query=choose([False, True]))
            stamp = choose(range(4))
            actor = {"type": choose("TTTU"), "key": choose("kkkl")}
            for _ in range(5):
                read = get(stamp, choose(KEYS)) | actor | {"table": choose("tttu")}
                if choose(range(6)) == 0:
                    read["do"], _ = "scan", read.pop("row")
                if "rows" in (result := await reader.ask(read)):
                    assert result["rows"] == reference.wait(read)["rows"]
                    for _, value in result["rows"]:
                        value.append("changed by a handler")

    async def run_all() -> None:
        await asyncio.gather(run_turns(), run_turns(), run_turns())

    asyncio.run(run_all())
    assert ("changes" in node.verbs) == lists_changes


def test_a_turn_needs_one_request_after_a_change_and_otherwise_none() -> None:
    cache, node = RowCache(), Node({0: 1, 1: 1}, {0: 1, 2: 2})
    slow = CachedReader(cache, node, True, is_query=True)

    def verbs_of(stamp: int, reader: CachedReader | None = None) -> list[str]:
        reader, node.verbs = reader or CachedReader(cache, node, True), []
        for key in KEYS:
            reader.wait(get(stamp, key))
        return node.verbs

    assert verbs_of(0, slow) == ["get"] * 4
    with pytest.raises(IndexError):  # A request that fails must not block the next.
        verbs_of(9)
    assert verbs_of(1) == ["changes"]
    assert verbs_of(0, slow) == ["get"] * 4
    commands = CachedReader(cache, node, True)
    assert verbs_of(1, commands) == []
    assert verbs_of(0) == ["changes"]  # A late turn takes the view back.
    assert verbs_of(1, commands) == ["changes"]


def test_the_cache_is_bounded_and_keeps_what_is_used() -> None:
    cache = RowCache()
    for key in range(1000):
        cache.set(key, "row", 1 << 17)
        assert cache.get(0)
    assert 100 < sum(bool(cache.get(key)) for key in reversed(range(1000))) < 256


app = troupe.App("rings")


@app.actor
class Ring:
    """Its rows repeat its field."""

    added: list[int]
    rows: troupe.Table[int, list[int]]

    @troupe.api
    def add(self, c: troupe.Context, number: int) -> int:
        rows = [self.rows.get(key) for key in range(4)]
        assert rows == [self.added[key::4] or None for key in range(4)]
        if row := rows[len(self.added) % 4]:
            row.append(number)
        else:
            self.rows.put(len(self.added), [number])
        if number < 0:
            raise troupe.Reject("negative")
        self.added.append(number)
        return len(self.added)

    @troupe.api
    def delete(self, c: troupe.Context) -> None:
        c.destroy()


@needs_nodes
def test_nodes_list_the_changes_since_the_cached_rows(
        troupe_simulation: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    verbs, submit = [], TableReads._submit

    def record(self: TableReads, read: Json) -> Future[Json]:
        verbs.append(read["do"])
        return submit(self, read)

    monkeypatch.setattr(TableReads, "_submit", record)
    ring = troupe_simulation(app).client.ref(Ring, "a")
    for number in range(8):
        ring.call(Ring.add, number)
    assert verbs == ["get"] * 4 + ["changes"] * 6


@needs_nodes
def test_cached_rows_follow_rejections_other_workers_failovers_and_deletions(
        troupe_simulation: Any) -> None:
    sim = troupe_simulation(app)
    sim.start_worker()
    ring = sim.client.ref(Ring, "a")
    for first in 10, 20:
        for number in range(6):
            ring.call(Ring.add, first + number)
        with pytest.raises(troupe.Error, match="negative"):
            ring.call(Ring.add, -1)
        for worker in sim.workers:
            worker.pause()
            sim.advance(timedelta(minutes=1))
            ring.call(Ring.add, first)
            worker.resume()
        sim.start_node(sim.kill_leader())
        assert ring.call(Ring.add, first) == 9
        ring.call(Ring.delete)


@needs_nodes
def test_a_worker_that_outlives_a_restore_reads_no_discarded_row(tmp_path: Path) -> None:
    with Cluster(1) as cluster, troupe.Client(
            endpoints=cluster.endpoints, timeout=timedelta(minutes=1)) as client:
        def troupectl(words: str) -> None:
            subprocess.run([os.environ["TROUPECTL"], "--endpoints", cluster.endpoints[0],
                            *words.split()], cwd=tmp_path, check=True)

        cluster.start_worker(__file__)
        ring = client.ref(Ring, "a")
        ring.call(Ring.add, 0)
        troupectl("backup --group rings saved")
        for number in range(5):
            ring.call(Ring.add, 10 + number)
        troupectl("restore --replace saved")
        troupectl("app start rings")
        assert [ring.call(Ring.add, 20 + number) for number in range(5)] == [2, 3, 4, 5, 6]


if __name__ == "__main__":
    app.run()
