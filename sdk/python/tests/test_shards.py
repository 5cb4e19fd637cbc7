"""Types that take their shard from a part of the key."""

import os

import pytest

import troupe

app = troupe.App("orders", shards=8)


@app.actor(shard_separator="→")
class Item:
    count: int = 0

    @troupe.api
    def add(self, c: troupe.Context) -> int:
        self.count += 1
        return self.count


@app.workflow(shard_separator="→")
async def order(w: troupe.Workflow, depth: int) -> int:
    if depth == 0:
        return await w.call(Item, w.key.partition("→")[0] + "→item", Item.add)
    return await w.child(order, f"{w.key}→{w.random.getrandbits(32)}", depth - 1)


def test_only_a_declared_separator_is_registered():
    separators = {name: each.get("shard_separator")
                  for name, each in app.schema()["actors"].items()}
    assert separators == {"Item": "→", "order": "→", "order_step": None}


@pytest.mark.parametrize("separator", ["", "\n", "→" * 6, "\ud800", True])
def test_an_invalid_separator_is_an_error(separator):
    with pytest.raises(troupe.DefinitionError, match="shard_separator"):
        troupe.App("other").actor(shard_separator=separator)(type("Other", (), {}))


@pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
def test_clients_children_and_calls_reach_the_same_actors(troupe_simulation):
    client = troupe_simulation(app).client
    for number in range(8):
        assert client.ref(Item, f"o{number}→item").call(Item.add) == 1
        run = client.workflow(order, f"o{number}")
        run.start(2)
        assert run.result() == 2
    assert len(list(client.keys(Item))) == 8
