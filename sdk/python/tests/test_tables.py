"""Actors with tables, against simulated nodes."""

import asyncio
import dataclasses
import os
import random
import weakref
from datetime import timedelta
from typing import Annotated, Any

import pydantic
import pytest

import troupe
from in_memory import run_turn
from troupe._definitions import held_rows as _held_rows
from troupe._definitions import rows as _rows
from troupe.testing import explore

needs_nodes = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
app = troupe.App("tables", shards=2)
# Their order in UTF-16 differs.
KEYS = ["", "a", "ab", "b", "\uffff", "\U0001f600"]


@app.actor
class Sheet:
    cells: troupe.Table[str, int]

    @troupe.api
    def edit(self, c: troupe.Context, steps: list[list[str]]) -> list[str]:
        return [repr(apply(self.cells, *step)) for step in steps]


def apply(table, verb, key, other):
    match verb:
        case "put":
            return table.put(key, KEYS.index(other))
        case "erase" | "get":
            return getattr(table, verb)(key)
        case "clear" | "count":
            return getattr(table, verb)()
        case "reject":
            raise troupe.Reject("no")
    name, _, reverse = verb.partition(" ")
    return table.scan(**{name: key}, reverse=bool(reverse), limit=KEYS.index(other) or None)


class Model(dict):
    put = dict.__setitem__
    count = dict.__len__

    def erase(self, key):
        self.pop(key, None)

    def scan(self, reverse, limit, start="", after=None, before=None, prefix=""):
        rows = [(key, value) for key, value in sorted(self.items(), reverse=reverse)
                if key >= start and key.startswith(prefix) and (after is None or key > after)
                and (before is None or key < before)]
        return rows[:limit]


@app.actor
class Ledger:
    """Its balances always add up to `total`."""

    total: int = 0
    balances: troupe.Table[int, int]

    @troupe.api
    def deposit(self, c: troupe.Context, account: int) -> None:
        self.total += 1
        self.balances.put(account, (self.balances.get(account) or 0) + 1)

    @troupe.api
    async def close(self, c: troupe.Context) -> None:
        self.total -= sum(cents for _, cents in await self.balances.ascan())
        self.balances.clear()

    @troupe.query
    async def audit(self, c: troupe.Context) -> int:
        found = 0
        for account in range(-1, 2):
            await asyncio.sleep(0.05)
            try:
                found += await self.balances.aget(account) or 0
            except BaseException:
                return -1  # No caller may get this.
        assert found == self.total
        return found


@needs_nodes
def test_reads_agree_with_a_dict_across_pages_handlers_and_turns(troupe_simulation, monkeypatch):
    monkeypatch.setattr(_rows, "_PAGE_ROWS_MAX", 2)
    monkeypatch.setattr(_rows, "_COUNTED_KEYS_MAX", 2)
    sim = troupe_simulation(app)
    verbs = [*["put"] * 12, *["erase", "get", "count"] * 3, "clear", "reject",
             *(name + order for name in ("start", "after", "before", "prefix")
               for order in ("", " reverse"))]
    choose, model = random.Random(1).choice, Model()

    async def check():
        nonlocal model
        calls = [[[choose(verbs), choose(KEYS), choose(KEYS)] for _ in range(5)] for _ in range(3)]
        target = sim.async_client.ref(Sheet, "a")
        results = await asyncio.gather(*(target.call(Sheet.edit, steps) for steps in calls),
                                       return_exceptions=True)
        for steps, result in zip(calls, results):
            changed = Model(model)
            try:
                assert [repr(apply(changed, *step)) for step in steps] == result
                model = changed
            except troupe.Reject:
                assert result.message == "no"

    for _ in range(20):
        asyncio.run(check())


@needs_nodes
def test_a_query_sees_one_state_beside_commands_and_a_clear(troupe_simulation):
    sim = troupe_simulation(app)
    ledger = sim.async_client.ref(Ledger, "a")

    async def audit_beside(*commands):
        audit = asyncio.ensure_future(ledger.call(Ledger.audit))
        for command in commands:
            await ledger.call(*command)
        assert not audit.done()
        return await audit

    sim.client.ref(Ledger, "a").call(Ledger.deposit, 1)
    assert asyncio.run(audit_beside((Ledger.deposit, 1), (Ledger.deposit, -1))) == 1
    assert asyncio.run(audit_beside((Ledger.close,))) == 0  # It has run again.
    assert any("balances[-1] = 1" in line for line in sim.timeline)


@needs_nodes
def test_many_plain_handlers_wait_for_rows_at_once(troupe_simulation):
    sim = troupe_simulation(app)

    async def deposit_in_all():
        await asyncio.gather(*(sim.async_client.ref(Ledger, str(key)).call(Ledger.deposit, 0)
                               for key in range(100)))

    for _ in range(2):
        asyncio.run(deposit_in_all())
    assert {each.total for each in sim.actors(Ledger).values()} == {2}
    with pytest.raises(RuntimeError, match="read it through a query"):
        sim.state(Ledger, "0").balances.count()


@needs_nodes
def test_rows_and_fields_agree_under_the_faults_of_the_explorer(tmp_path):
    def trial(t):
        t.may_call(Ledger, ["a", "b"], Ledger.deposit, lambda: t.pick([-1, 0, 1]))
        t.may_call(Ledger, ["a", "b"], Ledger.close)
        t.may_call(Ledger, ["a", "b"], Ledger.audit)
        t.run()
        for key in "ab":
            t.client.ref(Ledger, key).call(Ledger.audit)

    explore("ledger", app, trial, seeds=3, actions=15, directory=tmp_path)


@needs_nodes
def test_a_later_version_moves_a_field_into_rows_and_reads_retired_ones(troupe_simulation):
    old, new = troupe.App("chat"), troupe.App("chat", version=2)
    OldLine = dataclasses.make_dataclass("Line", [("text", str, "")])
    Line = dataclasses.make_dataclass(
        "Line", [("text", Annotated[str, troupe.Retired], ""), ("words", int, 0)])

    @old.actor(name="Chat")
    class OldChat:
        draft: str = ""
        lines: troupe.Table[int, OldLine]

        @troupe.api
        def say(self, c: troupe.Context) -> None:
            self.draft = "c"
            self.lines.put(0, OldLine("a b"))

    @new.actor
    class Chat(pydantic.BaseModel):
        draft: Annotated[str, troupe.Retired] = ""
        lines: troupe.Table[int, Line]

        def migrate(self, c: troupe.Context, version: int) -> None:
            self.lines.put(self.lines.count(), Line(words=len(self.draft.split())))

        @troupe.api
        def say(self, c: troupe.Context) -> None:
            pass

        @troupe.query
        async def show(self, c: troupe.Context) -> list[str]:
            return [f"{line.text}:{line.words}" for _, line in await self.lines.ascan()]

    sim = troupe_simulation(old)
    sim.client.ref(OldChat, "a").call(OldChat.say)
    sim.start_worker(new)
    sim.advance(timedelta(minutes=1))
    chat = sim.client.ref(Chat, "a")
    for _ in range(2):
        assert chat.call(Chat.show) == ["a b:0", ":1"]
        chat.call(Chat.say)


@dataclasses.dataclass
class Card:
    tags: list[int]


def writes_of(action):
    """Of a handler that follows one which has put the rows 0 to 9."""
    other = troupe.App("other")

    @other.actor
    class Deck:
        cards: troupe.Table[int, Card]

        @troupe.api
        def fill(self, c: troupe.Context) -> None:
            for key in range(10):
                self.cards.put(key, Card([]))

        @troupe.api
        def act(self, c: troupe.Context) -> None:
            action(self.cards)

    result = run_turn(other, "Deck", {}, [{"name": "fill"}, {"name": "act"}])[1]
    return result.get("error") or sorted(
        ((each.get("row", -1), each.get("value", each["do"])) for each in result["actions"]),
        key=lambda each: each[0])


def test_only_the_rows_that_are_changed_in_place_are_stored():
    def act(cards):
        cards.get(0).tags.append(1)
        for _, card in cards.scan()[:3]:
            card.tags.append(2)
        cards.erase(2)
        cards.erase(3)
        cards.put(3, card := Card([]))
        card.tags.append(3)
        assert cards.get(3) is card

    assert writes_of(act) == [(0, {"tags": [1, 2]}), (1, {"tags": [2]}), (2, "erase"),
                              (3, "erase"), (3, {"tags": [3]})]
    assert writes_of(lambda cards: (cards.get(0).tags.append(1), cards.clear())) == [(-1, "clear")]
    assert "cards[0].tags" in writes_of(lambda cards: cards.get(0).tags.append("a"))


def test_a_change_after_a_put_fails_if_the_object_is_also_another_row():
    def reuse(cards):
        card = Card([])
        for key in 0, 1:
            card.tags = [key]
            cards.put(key, card)

    def copy(cards):
        cards.get(0).tags.append(7)
        cards.put(1, cards.get(0))

    assert "cards[0] has changed since its put" in writes_of(reuse)
    assert writes_of(copy) == [(0, {"tags": [7]}), (1, {"tags": [7]})]


@pytest.mark.parametrize("hint", [list[str], Any])
def test_a_failed_handler_leaves_no_change_in_a_row(hint):
    other = troupe.App("other")

    @other.actor
    class Log:
        buffer: list[str]
        pages: troupe.Table[int, hint]

        @troupe.api
        def flush(self, c: troupe.Context, copies: bool) -> None:
            self.pages.put(0, [*self.buffer] if copies else self.buffer)
            self.buffer.clear()

        @troupe.api
        def take(self, c: troupe.Context) -> None:
            raise troupe.Reject(self.pages.get(0).pop())

    items = [{"name": "flush", "params": {"copies": each}} for each in (False, True)]
    shared, _, *taken = run_turn(other, "Log", {"buffer": ["a"]}, items + [{"name": "take"}] * 2)
    assert "put a copy" in shared["error"] and taken == [{"reject": "a"}] * 2


@needs_nodes
def test_a_simulation_rejects_a_value_in_a_field_that_is_not_stored(troupe_simulation):
    other = troupe.App("other")

    @dataclasses.dataclass
    class Cart:
        total: int = dataclasses.field(init=False, default=0)

    @other.actor
    class Shop:
        carts: troupe.Table[int, Cart]

        @troupe.api
        async def add(self, c: troupe.Context) -> None:
            self.carts.put(0, cart := Cart())
            cart.total += 30

    with pytest.raises(troupe.Error, match="total: would be lost"):
        troupe_simulation(other).client.ref(Shop, "a").call(Shop.add)


def test_a_long_scan_releases_only_the_rows_that_the_handler_has_dropped(monkeypatch):
    monkeypatch.setattr(_held_rows, "_BYTES_MAX", 0)

    def act(cards):
        tags = cards.get(0).tags
        cards.get(1).tags.append(1)
        dropped = weakref.ref(cards.get(1))
        for key in range(2, 10):
            cards.scan(start=key, limit=1)
        assert dropped() is None and cards.get(1).tags == [1]
        tags.append(0)

    assert writes_of(act) == [(0, {"tags": [0]}), (1, {"tags": [1]})]


def error_of(action, is_async=False, kind="call"):
    other = troupe.App("other")

    @other.actor
    @dataclasses.dataclass
    class Box:
        rows: troupe.Table[str, Annotated[int, pydantic.Field(ge=0)]]

        @troupe.api
        def plain(self, c: troupe.Context) -> None:
            action(self)

        @troupe.api
        async def on_loop(self, c: troupe.Context) -> None:
            action(self)

    item = {"name": "on_loop" if is_async else "plain", "kind": kind}
    return run_turn(other, "Box", {}, [item])[0].get("error", "")


def reject_if_found(box):
    if box.rows.aget("a"):
        raise troupe.Reject("it exists")


@pytest.mark.parametrize("action, options, text", [
    (lambda box: box.rows.get("a"), {"is_async": True}, "await rows.aget()"),
    (lambda box: box.rows.acount(), {"is_async": True}, "has not awaited rows.acount()"),
    (reject_if_found, {"is_async": True}, "has not awaited rows.aget()"),
    (lambda box: box.rows.put("a", 1), {"kind": "query"}, "a query cannot change"),
    (lambda box: box.rows.put("a", -1), {}, "rows['a']: Input should be greater"),
    (lambda box: box.rows.put("é" * 513, 1), {}, "more than 1024 bytes"),
    (lambda box: box.rows.erase(1), {}, "a key of rows: expected a str"),
    (lambda box: box.rows.scan(limit=-1), {}, "limit must be"),
    (lambda box: "a" in box.rows, {}, "use get"),
    (lambda box: not box.rows, {}, "use its count"),
    (lambda box: setattr(box, "rows", {}), {}, "cannot be assigned")])
def test_a_misuse_fails_the_handler(action, options, text):
    assert text in error_of(action, **options)


@pytest.mark.parametrize("hint", [
    troupe.Table, troupe.Table[bytes, int], troupe.Table[str, None],
    list[troupe.Table[str, int]], Annotated[troupe.Table[str, int], troupe.Retired]])
def test_an_invalid_declaration_is_an_error(hint):
    other = troupe.App("other")
    other.actor(type("Box", (), {"__annotations__": {"rows": hint}}))
    with pytest.raises(troupe.DefinitionError, match="rows"):
        other.schema()


def test_a_write_after_destroy_is_reported(caplog):
    other = troupe.App("other")

    @other.actor
    class Box:
        count: int
        rows: troupe.Table[int, int]

        @troupe.api
        def reset(self, c: troupe.Context, puts: bool) -> None:
            c.destroy()
            self.count = 1
            if puts:
                self.rows.put(1, 1)

    put, _ = run_turn(other, "Box", {"count": 0},
                      [{"name": "reset", "params": {"puts": each}} for each in (True, False)])
    assert "use clear instead" in put["error"]
    assert "changes its state after c.destroy()" in caplog.text
