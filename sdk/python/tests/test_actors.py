"""Schemas, values and turns, without a server."""

import dataclasses
import decimal
import functools
import io
import math
import sys
import threading
import time
import uuid
from datetime import date, datetime, timedelta, timezone
from typing import Annotated, Any, Literal

import pydantic
import pytest

import conformance_app
import troupe
from conformance_app import Color, Counter, Store
from in_memory import run_turn
from troupe._values.codecs import Types, codec_of
from troupe._workflow.results import codec_for

EMPTY = {"answer": "", "count": 0, "label": ""}
DAY = datetime(1970, 1, 2, tzinfo=timezone.utc)


@dataclasses.dataclass
class Tree:
    name: str
    children: list["Tree"] = dataclasses.field(default_factory=list)


class Person(pydantic.BaseModel):
    age: int = pydantic.Field(default=1, ge=0, alias="Age")


@pytest.mark.parametrize("hint, wire_type, value, encoded", [
    (int, "int64", -2**63, -2**63),
    (float, "double", -math.inf, "-Infinity"),
    (bytes, "bytes", b"\xff", "/w=="),
    (timedelta, "duration_ms", timedelta(seconds=1.5), 1500),
    (datetime, "time_ms", DAY, 86_400_000),
    (uuid.UUID, "string", uuid.UUID(int=0), "00000000-0000-0000-0000-000000000000"),
    (Color, {"enum": ["red", "green"]}, Color.GREEN, "green"),
    (Literal["a", "b"], {"enum": ["a", "b"]}, "b", "b"),
    (set[str], {"list": "string"}, {"b", "a"}, ["a", "b"]),
    (tuple[int, ...], {"list": "int64"}, (1,), [1]),
    (dict[str, bool | None], {"map": {"optional": "bool"}}, {"a": None}, {"a": None}),
    (Any, "json", {"a": [1.5]}, {"a": [1.5]}),
    (Person, {"struct": "Person"}, Person(Age=3), {"age": 3}),
    (Tree, {"struct": "Tree"}, Tree("a", [Tree("b")]),
     {"name": "a", "children": [{"name": "b", "children": []}]}),
])
def test_a_hint_gives_the_type_and_both_conversions(hint, wire_type, value, encoded):
    codec = Types().codec(hint)
    assert (codec.type, codec.encode(value), codec.decode(encoded)) == (wire_type, encoded, value)


@pytest.mark.parametrize("hint, value, text", [
    (int, 2**63, "64 bits"), (int, True, "expected an int"), (str, "\ud800", "surrogate"),
    (datetime, datetime(2000, 1, 1), "time zone"), (Any, {"a": math.nan}, "'a': expected a JSON"),
    (list[str], "abc", "expected a list"),
    (date, DAY, "expected a date"), (decimal.Decimal, decimal.Decimal("NaN"), "finite"),
    (Tree, Tree("a", [Tree(1)]), "children.0.name: expected a str"),
])
def test_a_value_that_does_not_fit_is_named(hint, value, text):
    with pytest.raises(ValueError, match=text):
        Types().codec(hint).encode(value)


def test_the_schema_has_required_parameters_defaults_and_options():
    schema = conformance_app.app.schema()
    assert schema["actors"]["Counter"]["handlers"]["schedule"] == {
        "kind": "api", "result": "void", "params": {"ms": {"type": "int64", "required": True},
                                                    "repeat": {"type": "bool", "default": False}}}
    assert schema["actors"]["Counter"]["indexes"] == ["label"]
    assert schema["actors"]["Store"]["expiry_ms"] == 2000
    assert schema["starts"] == [{"type": "Counter", "key": "started", "name": "add",
                                 "params": {"by": 7}}]


class Unstorable:
    value: dict[int, io.StringIO] = {}


class NoHint:
    @troupe.api
    def add(self, c, amount): ...


class NoContext:
    @troupe.api
    def add(self, amount: int): ...


class NoFieldHint:
    LIMIT = 3
    items = []


class WrongDefault:
    value: str = None


class NoZero:
    id: uuid.UUID


@dataclasses.dataclass
class Seats:
    count: Annotated[int, pydantic.Field(gt=0)]


class NoNestedZero:
    seats: Seats


@pytest.mark.parametrize("cls, text", [
    (NoZero, "add a default.*id: "), (NoNestedZero, "add a default.*seats.count: "),
    (Unstorable, "value: Troupe cannot store dict"), (NoHint, "amount: add a type hint"),
    (NoContext, "must start with"),
    (NoFieldHint, "items: add a type hint"), (WrongDefault, "value: expected a str")])
def test_a_wrong_declaration_is_reported_with_its_line(cls, text):
    app = troupe.App("a")
    app.actor(cls)
    with pytest.raises(troupe.DefinitionError, match=rf"^\S*test_actors.py:\d+: .*{text}"):
        app.schema()


def counter_turn(*items, state=EMPTY):
    return run_turn(conformance_app.app, "Counter", state,
                    [{"name": name, "params": params} for name, params in items])


def test_plain_and_async_items_share_a_turn_and_failures_change_nothing():
    added, failed, rejected, taken = counter_turn(
        ("add", {"by": 2}), ("fail", {}), ("take", {"by": 5}), ("take", {"by": 0}))
    assert added == {"value": 2, "state": EMPTY | {"count": 2},
                     "actions": [{"do": "publish", "event": {"count": 2}}]}
    assert failed["error"].startswith("ValueError: boom (conformance_app.py:")
    assert (rejected, taken) == ({"reject": "too few"}, {"value": 2})


def test_a_retry_ends_the_turn():
    assert counter_turn(("retry", {"times": 1}), ("add", {"by": 1})) == [{"retry_ms": 20}]


@pytest.mark.parametrize("separator, key, tenant", [
    ("::", "a:b::c::d", "a:b"), ("/", "acme", "acme"), (None, "acme/a", "")])
def test_the_tenant_is_the_key_before_its_first_separator(separator, key, tenant):
    app = troupe.App("a")

    @app.actor(shard_separator=separator)
    class Item:
        @troupe.query
        def owner(self, c: troupe.Context) -> str:
            return c.tenant

    items = [{"kind": "query", "name": "owner"}]
    assert run_turn(app, "Item", {}, items, key=key) == [{"value": tenant}]


asking = troupe.App("asking")


@asking.actor
class Asker:
    @troupe.api
    def ask(self, c: troupe.Context, note: Any) -> None:
        c.request(Asker, "other", Asker.ask, "").then(Asker.answered, note=note)

    @troupe.response
    def answered(self, c: troupe.Context, response: troupe.Response[None]) -> None:
        raise KeyError(response.note)


def test_a_note_must_be_a_str():
    text, number = run_turn(asking, "Asker", {},
                            [{"name": "ask", "params": {"note": note}} for note in ("5", 5)])
    assert text["actions"][0]["tag"] == "answered:5"
    assert number["error"].startswith("TypeError: note must be a str, not int")


def test_the_log_names_the_method_that_has_failed_on_a_response(caplog):
    run_turn(asking, "Asker", {}, [{"kind": "response", "name": "ask", "tag": "answered:a:b",
                                    "sender": {"type": "Asker", "key": "other"}}])
    assert caplog.messages[0].startswith("Asker.answered of 'k' failed")


def test_a_wide_integer_may_arrive_as_a_string():
    assert counter_turn(("add", {"by": str(2**62)}))[0]["value"] == 2**62


def outcome_of(body, state=None, kind="call"):
    app = troupe.App("a")

    @app.actor
    class Probe:
        data: Any = None

        @troupe.api
        def run(self, c: troupe.Context) -> None:
            return body(self, c)

    return run_turn(app, "Probe", {"data": state}, [{"name": "run", "kind": kind}])[0]


def nested(levels):
    return [nested(levels - 1)] if levels else []


@pytest.mark.parametrize("body, text", [
    (lambda self, c: setattr(self, "dta", 1), "dta: would be lost"),
    (lambda self, c: 5, "return type hint"),
    (lambda self, c: sys.exit(3), "SystemExit"),
    (lambda self, c: c.publish(1), "has no events"),
    (lambda self, c: c.send(Counter, "a", Counter.add), "not an actor type of the app a"),
    (lambda self, c: c.set_timer("t", timedelta(0), Store.put), "not a handler of Probe"),
    (lambda self, c: c.set_timer("t", timedelta(0), self.run), "without an instance"),
    (lambda self, c: c.set_timer("t", 5, type(self).run), "expected a timedelta"),
    (lambda self, c: c.set_timer("t", timedelta(0), type(self).run, x=1), "no parameter 'x'"),
    (lambda self, c: c.send(type(self), "", type(self).run), "key: must have 1 to 256"),
    (lambda self, c: setattr(self, "data", nested(60)), "nested too deeply"),
    (lambda self, c: setattr(self, "data", [0] * 600_000), "values"),
])
def test_a_mistake_fails_only_its_item(body, text):
    error = outcome_of(body)["error"]
    assert text in error and "(test_actors.py:" in error


def test_a_change_inside_a_json_value_is_stored_unless_it_is_rejected():
    app = troupe.App("a")

    @app.actor
    class Probe:
        data: dict[str, Any] = {}

        @troupe.api
        def add(self, c: troupe.Context, number: int) -> None:
            self.data["all"].append(number)
            if number < 0:
                raise troupe.Reject("negative")

    _, added = run_turn(app, "Probe", {"data": {"all": []}},
                        [{"name": "add", "params": {"number": each}} for each in (-1, 1)])
    assert added["state"] == {"data": {"all": [1]}}


@pytest.mark.parametrize("field, value", [
    ("pairs", {(1, 2)}), ("at", datetime.max.replace(tzinfo=timezone(timedelta(hours=-1)))),
    ("count", -1)])
def test_an_invalid_state_is_not_stored(field, value):
    app = troupe.App("a")

    @app.actor
    @dataclasses.dataclass
    class Probe:
        pairs: set[Any]
        at: datetime
        count: int

        def __post_init__(self):
            assert self.count >= 0

        @troupe.api
        def put(self, c: troupe.Context) -> None:
            setattr(self, field, value)

    result, = run_turn(app, "Probe", {"pairs": [], "at": 0, "count": 0}, [{"name": "put"}])
    assert "the state is invalid" in result["error"]


def test_a_query_cannot_act():
    assert "only in a command" in outcome_of(lambda self, c: c.destroy(), kind="query")["error"]


def test_a_change_between_values_that_python_finds_equal_is_stored():
    assert outcome_of(lambda self, c: setattr(self, "data", True), 1)["state"]["data"] is True


@pytest.mark.parametrize("when, expected", [
    (timedelta(seconds=1), {"after_ms": 1000}), (DAY, {"at_ms": 86_400_000}),
    (troupe.Every(timedelta(minutes=1)), {"every_ms": 60_000}),
    (troupe.Cron("0 3 * * *"), {"cron": "0 3 * * *"})])
def test_timers(when, expected):
    assert outcome_of(lambda self, c: c.set_timer("t", when, type(self).run))["actions"] == [
        {"do": "set_timer", "timer": "t", "name": "run", "params": {}, **expected}]


def test_a_model_checks_its_constraints_and_migrates_again_after_a_failed_item():
    app = troupe.App("a", version=2)

    @app.actor
    class Account(pydantic.BaseModel):
        cents: int = pydantic.Field(default=0, ge=0)
        euros: Annotated[int, troupe.Retired] = 0

        def migrate(self, c, version):
            self.cents *= 100

        @troupe.api
        def pay(self, c, cents: Annotated[int, pydantic.Field(gt=0)]) -> None:
            self.cents -= cents

    assert app.schema()["actors"]["Account"]["fields"]["euros"]["retired"]
    invalid, overdrawn, first, second = run_turn(
        app, "Account", {"cents": 1},
        [{"name": "pay", "params": {"cents": cents}} for cents in (0, 101, 1, 1)], state_version=1)
    assert invalid == {"reject": "cents: Input should be greater than 0",
                       "code": "invalid_argument"}
    assert "cents: Input should be greater than or equal to 0" in overdrawn["error"]
    assert (first["state"], second["state"]) == ({"cents": 99}, {"cents": 98})


@dataclasses.dataclass
class Street:
    name: str = ""
    number: Annotated[int, troupe.Retired] = 7


@pytest.mark.parametrize("base", [object, pydantic.BaseModel])
def test_only_migrate_sees_retired_fields(base):
    app = troupe.App("a", version=2)

    @app.actor
    class Person(base):
        streets: list[Street] = []
        note: str = ""
        town: Annotated[str, troupe.Retired] = ""

        def migrate(self, c, version):
            self.note = f"{self.town} {[each.number for each in self.streets]}"

        @troupe.api
        def show(self, c) -> str:
            return f"{self.note}, {self.town}{self.streets[0].number}"

    state = {"streets": [{"name": "a"}, {"name": "b"}], "note": ""}
    whole = {"streets": [{"name": "a", "number": 1}, {"name": "b"}], "note": "", "town": "Ulm"}
    result, = run_turn(app, "Person", state, [{"name": "show"}], state_version=1,
                       state_with_retired=whole)
    assert result == {"value": "Ulm [1, 7], 7", "state": state | {"note": "Ulm [1, 7]"}}


class Login(pydantic.BaseModel):
    password: Annotated[str, pydantic.Field(min_length=1),
                        pydantic.AfterValidator(lambda text: f"h({text})")]


@dataclasses.dataclass(slots=True)
class Price:
    cents: int
    notes: list[str] = dataclasses.field(init=False, default_factory=list)

    def __post_init__(self):
        self.cents += 10


class User:
    logins: list[Login] = []
    prices: list[Price] = []
    level: Annotated[int, pydantic.AfterValidator(lambda level: level + 1)] = 0

    def migrate(self, c, version):
        self.logins[0].password = "reset"

    @troupe.api
    def add(self, c: troupe.Context, login: Login, price: Price) -> list[str]:
        self.logins.append(login)
        self.prices.append(price)
        return self.prices[0].notes


@pytest.mark.parametrize("stored, version, kept", [("h(a)", 2, "h(a)"), ("", 1, "reset")])
def test_validators_change_neither_an_actor_s_message_nor_a_stored_value(stored, version, kept):
    app = troupe.App("a", version=2)
    app.actor(User)
    state = {"logins": [{"password": stored}], "prices": [{"cents": 110}], "level": 1}
    add = {"kind": "message", "name": "add", "params": app._types["User"].handlers["add"].message(
        (Login(password="b"), Price(200)), {})}
    assert run_turn(app, "User", state, [add], state_version=version) == [{"value": [], "state": {
        "logins": [{"password": kept}, {"password": "h(b)"}],
        "prices": [{"cents": 110}, {"cents": 210}], "level": 1}}]


def test_a_validator_still_rejects_a_message_and_that_of_a_parameter_runs_once():
    app = troupe.App("a")

    @app.actor
    class Till:
        @troupe.api
        def add(self, c: troupe.Context,
                logins: Annotated[list[Login], pydantic.Field(min_length=1)],
                cents: Annotated[int, pydantic.AfterValidator(lambda cents: cents + 1)]) -> str:
            return f"{logins[0].password} {cents}"

    valid, invalid = run_turn(app, "Till", {}, [
        {"name": "add", "params": {"logins": [{"password": text}], "cents": 1}}
        for text in ("a", "")])
    assert (valid, invalid["code"]) == ({"value": "h(a) 2"}, "invalid_argument")


Taxed = Annotated[int, pydantic.AfterValidator(lambda cents: cents * 12 // 10)]


@dataclasses.dataclass
class Line:
    item: str
    cents: Taxed  # Only Troupe runs this validator.

    def __post_init__(self):
        self.item = self.item.strip()


class Basket(pydantic.BaseModel):
    lines: list[Line]
    fees: list[Taxed]

    @pydantic.model_validator(mode="after")
    def with_tip(self):
        self.lines[0].cents += 1
        return self


class Member(pydantic.BaseModel):
    email: Annotated[str, pydantic.AfterValidator(str.lower)]
    points: Annotated[int, pydantic.AfterValidator(lambda points: min(2 * points, 100))] = 0


@pytest.mark.parametrize("hint, is_from_client, sent, received", [
    (Member, True, {"email": "Ann@X"}, "email='ann@x' points=0"),
    (Member, False, {"email": "a", "points": 60}, "email='a' points=60"),
    (list[Line], True, [{"item": " tea", "cents": 100}], "[Line(item='tea', cents=120)]"),
    (Annotated[list[Price], pydantic.AfterValidator(lambda prices: prices * 2)], True,
     [{"cents": 200}], "[Price(cents=210, notes=[]), Price(cents=210, notes=[])]"),
    (Basket, True, {"lines": [{"item": "tea ", "cents": 0}], "fees": [100]},
     "lines=[Line(item='tea', cents=1)] fees=[120]"),
    (Basket, False, {"lines": [{"item": "tea", "cents": 0}], "fees": [120]},
     "lines=[Line(item='tea', cents=0)] fees=[120]")])
def test_validators_change_a_client_s_json_once_and_never_an_actor_s_message(
        hint, is_from_client, sent, received):
    app = troupe.App("a")

    @app.actor
    class Till:
        @troupe.api
        def add(self, c: troupe.Context, value: hint) -> str:
            return str(value)

    item = {"kind": "call" if is_from_client else "message", "name": "add"}
    assert run_turn(app, "Till", {}, [item | {"params": {"value": sent}}]) == [{"value": received}]


@dataclasses.dataclass
class Cart:
    total: int = dataclasses.field(init=False, default=0)
    notes: list[str] = dataclasses.field(init=False, default_factory=list)
    cache: int = dataclasses.field(init=False, default=0, compare=False)


class Session(pydantic.BaseModel):
    name: str = ""
    _hits: int = 0
    _title: str = ""
    _lock: Any = pydantic.PrivateAttr(default_factory=threading.Lock)

    def model_post_init(self, _):
        self._title = self.name.title()


@pytest.mark.parametrize("hint", [lambda cls: cls, lambda cls: Annotated[cls, troupe.Exact]])
@pytest.mark.parametrize("cls, name", [(Cart, "total"), (Session, "_hits")])
def test_a_value_in_an_attribute_that_is_not_stored_is_rejected(hint, cls, name):
    codec, value = Types().codec(hint(cls)), cls()
    codec.encode(value)
    setattr(value, name, 1)
    with pytest.raises(ValueError, match="would be lost|would come back|Unexpected keyword"):
        codec.encode(value)


def test_an_attribute_that_comes_back_or_is_declared_a_cache_is_accepted():
    cart = Cart()
    cart.cache = 1
    assert codec_of(Cart).encode(cart) == {}
    assert codec_of(Session).encode(Session(name="ann")) == {"name": "ann"}


class Reply(pydantic.BaseModel):
    """As those of an API's client."""

    text: str = ""
    _headers: dict = {}


@pytest.mark.parametrize("hint", [list[Reply], list[Annotated[Reply, troupe.Exact]]])
def test_a_step_s_result_may_lose_a_private_attribute_which_then_cannot_be_read(hint):
    codec, reply = codec_for(hint, True), Reply(text="hi")
    assert codec.decode(codec.encode([reply]))[0]._headers == {}
    reply._headers["cost"], reply._request_id = 3, "r-1"
    loaded, = codec.decode(codec.encode([reply]))
    assert (loaded.text, hasattr(loaded, "_headers"), hasattr(loaded, "_request_id")) == (
        "hi", False, False)
    assert Types().codec(Reply).encode(loaded) == {"text": "hi"}


def test_a_step_s_result_may_lose_no_attribute_that_would_come_back_as_its_default():
    @dataclasses.dataclass
    class Receipt:
        _token: str = dataclasses.field(init=False, default="")

    for value, name in (Receipt(), "_token"), (Cart(), "notes"):
        setattr(value, name, ["t"])
        with pytest.raises(ValueError, match=f"{name}: would be lost"):
            codec_for(type(value), True).encode(value)
    with pytest.raises(ValueError, match="reserved"):
        codec_for(Any, True).encode({"$troupe.dropped": [], "value": 1})


SHARED = []


class Plain:
    _count: int = 0
    _seen: list[int] = []

    def __init__(self):
        self._began, self._lock, self._shared = time.monotonic_ns(), threading.Lock(), SHARED

    @functools.cached_property
    def _client(self):
        return object()


@pytest.mark.parametrize("base, act, lost", [
    (Plain, lambda self: setattr(self, "_count", 1), "_count"),
    (Plain, lambda self: setattr(self, "_new", 1), "_new"),
    (Plain, lambda self: self._seen.append(1), "_seen"),
    (Plain, lambda self: (self._client, self._shared.append(1), setattr(self, "_count", 0)), ""),
    (Cart, lambda self: self.notes.append("a"), "notes"),
    (Cart, lambda self: setattr(self, "cache", 1), ""),
    (Session, lambda self: setattr(self, "_hits", 1), "_hits"),
    (Session, lambda self: self._lock.acquire(), "")])
def test_a_handler_fails_if_it_changes_an_attribute_that_is_not_stored(base, act, lost):
    app = troupe.App("a")

    @app.actor
    class Probe(base):
        @troupe.api
        def change(self, c: troupe.Context) -> None:
            act(self)

    result, = run_turn(app, "Probe", {"name": ""} if base is Session else {}, [{"name": "change"}])
    assert f"{lost}: would be lost" in result["error"] if lost else "error" not in result


def test_a_secret_and_an_ambiguous_union_get_their_own_advice():
    paid, declined = (dataclasses.make_dataclass(name, [("id", str)]) for name in "PD")
    with pytest.raises(ValueError, match="a tag"):
        codec_of(paid | declined).encode(declined("x"))
    with pytest.raises(ValueError, match="asterisks"):
        codec_of(pydantic.SecretStr).encode(pydantic.SecretStr("x"))
