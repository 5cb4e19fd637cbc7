"""A value comes back equal, or is rejected by name."""

import dataclasses
import enum
import json
import logging
import pathlib
import uuid
from collections import OrderedDict
from collections.abc import Callable
from datetime import date, datetime, timedelta, timezone, tzinfo
from decimal import Decimal
from typing import (Annotated, Any, Generic, Literal, NamedTuple, NotRequired, Optional, TypeVar,
                    TypedDict, Union)

import hypothesis
import pydantic
import pytest
from hypothesis import strategies as st
from pydantic_core import to_json

import troupe
from in_memory import Shard
from troupe._values.codecs import Field, Mismatch, Record, Types, codec_of, encode_untyped

T = TypeVar("T")
LATE = datetime(2026, 12, 31, 23, 30, 0, 123456, timezone(timedelta(hours=-5)))


class Message(pydantic.BaseModel):
    role: str


class ToolCall(Message):
    tool: str


class Usage(pydantic.BaseModel, extra="allow"):
    tokens: int


class Completion(pydantic.BaseModel, extra="allow"):
    object: Literal["chat.completion"]
    usage: Usage | None = None


class Patch(pydantic.BaseModel):
    name: str | None = None
    email: str | None = None


class Stamped(pydantic.BaseModel):
    id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)
    at: Annotated[datetime, troupe.Exact] = LATE


class Page(pydantic.BaseModel, Generic[T]):
    items: list[T]


@dataclasses.dataclass
class Box(Generic[T]):
    content: T


class Movie(TypedDict):
    title: str
    year: NotRequired[int]


class Point(NamedTuple):
    x: int
    y: float


class State(enum.Enum):
    OPEN = "in progress"


class RepeatedHour(tzinfo):
    def utcoffset(self, when):
        return timedelta(hours=-4 - when.fold)

    def dst(self, when):
        return None


def stored(hint, value):
    record = Record().define(Types(), [Field("f", hint)])
    # The cluster sorts the members of objects.
    text = json.dumps(json.loads(to_json(record.encode({"f": value}))), sort_keys=True)
    return record.decode(json.loads(text))["f"]


@pytest.mark.parametrize("hint, value", [
    (int | str, "1"), (list[ToolCall | Message], [Message(role="a"), ToolCall(role="b", tool="c")]),
    (Movie, {"title": "a"}), (tuple[int, bytes], (1, b"\xff")), (Point, Point(1, 2.5)),
    (dict, {"a": [1]}), (list, [None, "a"]), (Literal[1, "a-b"], 1), (State, State.OPEN),
    (dict[int, date], {2: date(2000, 1, 1)}), (Box[date], Box(date(2000, 1, 1))),
    (Page[int], Page[int](items=[1])), (pathlib.Path, pathlib.Path("a/b")),
    (pydantic.HttpUrl, pydantic.HttpUrl("https://example.com/a")), (Stamped, Stamped()),
    (Annotated[timedelta, troupe.Exact], timedelta(microseconds=1)),
    (Annotated[datetime, troupe.Exact] | None, datetime(2000, 1, 1)),
    (Annotated[Usage, troupe.Exact], Usage(tokens=1, cost=0.5)),
    (Completion, Completion(object="chat.completion", usage=Usage(tokens=1, cost=0.5), id="a")),
])
def test_what_pydantic_can_write_comes_back_equal(hint, value):
    back = stored(hint, value)
    assert (back, type(back)) == (value, type(value))


@pytest.mark.parametrize("hint, value, text", [
    (list[Message], [ToolCall(role="a", tool="b")], r"f\.0\.tool: .*ToolCall \| Message"),
    (Usage, Usage(tokens=1, cost=0.5), r"f\.cost: .*Annotated\[Usage, troupe.Exact\]"),
    (Annotated[Message, troupe.Exact], ToolCall(role="a", tool="b"), "f: .*would come back as"),
    (dict, {"a": (1,)}, "f: .*would come back as"),
    (OrderedDict[str, int], OrderedDict(b=1, a=2), "f: .*would come back as"),
    (int | str, 1.5, "f.int: "), (pydantic.SecretStr, pydantic.SecretStr("a"), "f: .*come back"),
])
def test_a_value_that_would_change_is_rejected_by_name(hint, value, text):
    with pytest.raises(Mismatch, match=text):
        stored(hint, value)


def test_an_exact_form_keeps_the_offset_and_which_fields_were_given():
    assert stored(Annotated[datetime, troupe.Exact], LATE).isoformat() == LATE.isoformat()
    repeated = datetime(2026, 11, 1, 1, 30, fold=1, tzinfo=RepeatedHour())
    assert stored(Annotated[datetime, troupe.Exact], repeated).isoformat() == repeated.isoformat()
    patch = stored(Annotated[Patch, troupe.Exact], Patch(email=None))
    assert patch.model_dump(exclude_unset=True) == {"email": None}


def test_the_usual_form_of_a_time_warns_once_if_it_loses_something(caplog):
    record = Record().define(Types(), [Field("due", datetime | None)])
    with caplog.at_level(logging.WARNING):
        record.encode({"due": datetime(2000, 1, 1, tzinfo=timezone.utc)})
        assert not caplog.messages
        for _ in range(2):
            record.encode({"due": LATE})
    warning, = caplog.messages
    assert warning.startswith("due: ") and "Annotated[datetime, troupe.Exact]" in warning


def test_types_of_earlier_releases_keep_their_schema():
    assert Types().codec(list[Usage]).type == {"list": {"struct": "Usage"}}
    assert encode_untyped([Usage(tokens=1, cost=0.5)]) == [{"tokens": 1}]  # A step's arguments.


def test_a_clock_as_a_default_keeps_the_form_that_earlier_journals_have():
    @dataclasses.dataclass
    class Result:
        took: timedelta
        at: datetime | None = dataclasses.field(default_factory=lambda: datetime.now(timezone.utc))

    assert codec_of(Result).decode({"took": 5000, "at": None}).took == timedelta(seconds=5)
    assert Types().codec(Result).type == "json"


def test_sets_in_an_exact_form_are_written_in_order():
    names = {f"n{number}" for number in range(10)}
    assert Types().codec(tuple[int, set[str]]).encode((1, names)) == [1, sorted(names)]


def test_sets_in_an_exact_form_iterate_in_the_same_order_in_every_process():
    names = {f"n{number}" for number in range(10)}
    _, box = stored(tuple[int, Box[set[str]]], (1, Box(names)))
    assert list(box.content) == sorted(names)


def test_a_default_that_is_not_constant_is_made_once_for_each_actor_and_signal():
    app = troupe.App("a")

    @app.actor
    class Ticket(pydantic.BaseModel):
        id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)
        day: date = pydantic.Field(default_factory=date.today)

        @troupe.api
        def name(self, c: troupe.Context) -> str:
            return str(self.id)

    @app.workflow(signals=[Stamped])
    async def wait(w: troupe.Workflow) -> uuid.UUID:
        return (await w.signal(Stamped)).id

    assert app.schema()["actors"]["Ticket"]["fields"]["day"] == {"type": "json"}
    shard = Shard(app)
    first, again, other = (shard.call("Ticket", key, "name")["value"] for key in "aab")
    assert first == again != other
    shard.call("wait", "k", "start")
    shard.call("wait", "k", "stamped")
    assert uuid.UUID(shard.call("wait", "k", "status")["value"]["result"])


def test_an_unset_field_is_left_out_only_if_the_receiver_gives_it_the_same_value():
    class Line(pydantic.BaseModel):
        note: str | None = None
        count: int = 1
        tags: list[str] = []

    line = Line()
    line.tags.append("a")
    assert Types().codec(Line).encode(line) == {"tags": ["a"]}
    assert encode_untyped(line, is_sent=True) == {"count": 1, "tags": ["a"]}
    assert encode_untyped(line) == line.model_dump()  # The key of a step depends on this.


def test_a_run_replays_arguments_that_an_earlier_release_recorded_with_all_fields():
    app, patches = troupe.App("a"), [Patch(name="a", email=None)]

    @app.actor
    class Profile:
        @troupe.api
        def edit(self, c: troupe.Context, patch: Patch) -> None: ...

    @app.workflow
    async def edit(w: troupe.Workflow, first: Patch) -> None:
        await w.call(Profile, "k", Profile.edit, patches[-1])

    shard = Shard(app)
    shard.call("edit", "k", "start", first={"name": "a", "email": None})
    patches.append(Patch(name="a"))
    assert shard.call("edit", "k", "start", first={"name": "a"}) == {"value": None}
    shard.drain()
    assert shard.states["edit", "k"]["phase"] == "completed"


def test_a_run_is_stuck_rather_than_getting_another_default_in_each_replay():
    app = troupe.App("a")

    @app.workflow
    async def use(w: troupe.Workflow, order: Stamped) -> None:
        await w.sleep(timedelta(seconds=1))

    shard = Shard(app)
    shard.call("use", "k", "start", order={})
    state = shard.states["use", "k"]
    journal = json.loads(state["journal"])
    del journal["input"]["order"]["id"]  # As if an earlier version had started it.
    state["journal"] = json.dumps(journal)
    shard.drain(1000)
    assert "order.id: was not recorded" in shard.states["use", "k"]["error"]


def test_an_unset_field_still_gets_its_own_default_and_its_validator():
    class Named(pydantic.BaseModel):
        x: int = pydantic.Field(5, alias="y")
        y: int = pydantic.Field(7, alias="z")
        label: Annotated[str, pydantic.AfterValidator(lambda text: text or "auto")] = ""

    assert stored(Named, Named(z=1)).model_dump() == {"x": 5, "y": 1, "label": ""}
    assert Types().validating.codec(Named).decode({}).label == "auto"


def test_a_message_with_an_unknown_field_in_an_exact_form_is_rejected():
    record = Record().define(Types().receiving, [Field("f", list[Movie] | dict[date, int])])
    assert record.decode({"f": {"2000-01-01T00:00:00": 1}}) == {"f": {date(2000, 1, 1): 1}}
    with pytest.raises(Mismatch, match=r"f\.0\.yaer: is not a field"):
        record.decode({"f": [{"title": "a", "yaer": 1}]})


def test_a_message_by_name_is_checked_too():
    with pytest.raises(Mismatch, match="would come back"):
        encode_untyped({"password": pydantic.SecretStr("a")}, is_sent=True)


def test_a_run_replays_a_recorded_step_whose_arguments_would_now_be_rejected():
    app, sent = troupe.App("a"), [Message(role="a")]

    @app.actor
    class Chat:
        @troupe.api
        def add(self, c: troupe.Context, message: Message) -> None: ...

    @app.workflow
    async def talk(w: troupe.Workflow) -> None:
        await w.call(Chat, "k", Chat.add, sent[-1])

    shard = Shard(app)
    shard.call("talk", "begun", "start")
    sent.append(ToolCall(role="a", tool="b"))
    shard.call("talk", "new", "start")
    shard.drain()
    assert [shard.states["talk", key]["phase"] for key in ("begun", "new")] == [
        "completed", "stuck"]


def test_a_stored_value_that_no_longer_fits_is_an_error():
    with pytest.raises(Mismatch, match="title: Field required"):
        Types().codec(Movie).decode({"year": 1})
    with pytest.raises(Mismatch, match="role: is missing"):
        codec_of(Message).decode({"speaker": "a"})


def test_a_type_without_a_json_form_is_rejected_when_it_is_declared():
    with pytest.raises(troupe.DefinitionError, match="f: Troupe cannot store .*Callable"):
        Record().define(Types(), [Field("f", list[Callable[[], int]])])


LEAVES = [
    (int, st.integers()), (str, st.text()), (bool, st.booleans()), (bytes, st.binary()),
    (float, st.floats(allow_nan=False)), (date, st.dates()), (uuid.UUID, st.uuids()),
    (Decimal, st.decimals(allow_nan=False, allow_infinity=False)),
    (Annotated[datetime, troupe.Exact], st.datetimes(timezones=st.none() | st.just(LATE.tzinfo))),
    (Message, st.builds(Message) | st.builds(ToolCall)), (Literal[0, "a"], st.just("a")),
    (Any, st.none() | st.integers() | st.lists(st.text())),
]


def containers(inner):
    one = inner.flatmap(lambda of: st.sampled_from([
        (list[of[0]], st.lists(of[1], max_size=3)), (Optional[of[0]], st.none() | of[1]),
        (dict[str, of[0]], st.dictionaries(st.text(), of[1], max_size=3)),
        (dict[int, of[0]], st.dictionaries(st.integers(), of[1], max_size=3)),
        (Box[of[0]], st.builds(Box, of[1]))]))
    two = st.tuples(inner, inner).flatmap(lambda of: st.sampled_from([
        (Union[of[0][0], of[1][0]], of[0][1] | of[1][1]),
        (tuple[of[0][0], of[1][0]], st.tuples(of[0][1], of[1][1]))]))
    return one | two


TYPES = st.recursive(st.sampled_from(LEAVES), containers, max_leaves=5)
SETTINGS = hypothesis.settings(derandomize=True, database=None, deadline=None,
                               suppress_health_check=list(hypothesis.HealthCheck))


@hypothesis.settings(SETTINGS, max_examples=500)
@hypothesis.given(TYPES, st.data())
def test_generated_values_come_back_equal_or_are_rejected_by_name(typed, data):
    hint, values = typed
    value = data.draw(values)
    try:
        assert stored(hint, value) == value
    except Mismatch as error:
        assert error.path.partition(".")[0] == "f"


@pytest.mark.parametrize("hint", [Any, dict])
def test_an_untyped_integer_is_rejected_only_if_a_node_would_round_it(hint):
    for kept in (2**64 - 1, 10**20):
        assert stored(hint, {"a": kept}) == {"a": kept}
    for rounded in (10**20 + 1, -2**63 - 1, 10**400):
        with pytest.raises(Mismatch, match="64 bits"):
            stored(hint, {"a": rounded})
