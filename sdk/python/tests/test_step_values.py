"""How a step's arguments, result and listed errors are stored, and generated defaults."""

import dataclasses
import enum
import functools
import json
import random
import time
from collections import deque
from collections.abc import Awaitable, Callable
from datetime import date, datetime, timedelta, timezone
from typing import TYPE_CHECKING, Any

import pydantic
import pytest

import troupe
from troupe._errors import Mismatch
from troupe._values.codecs import Codec, Field, Record, Types
from troupe._workflow import arguments, columns, rejects
from troupe._workflow.effects import Effect

if TYPE_CHECKING:
    from sqlite3 import Connection


class Login(pydantic.BaseModel):
    password: str = pydantic.Field(default="", exclude=True)
    tags: list[str] = pydantic.Field(default_factory=list)
    day: int = pydantic.Field(default_factory=lambda: 5)


class Color(str, enum.Enum):
    RED = "red"


@dataclasses.dataclass
class Receipt:
    at: datetime


NOW = datetime(2030, 1, 1, 0, 0, 0, 1, timezone(timedelta(hours=2)))


def test_the_hash_has_hidden_and_generated_fields_and_the_journal_shows_no_hidden_one() -> None:
    given = Login(), Login(password="x"), {"b": 1.0, 2: {Color.RED, "a"}}, NOW
    assert json.dumps(arguments.canonical(given)) == (
        '[{"day": 5}, {"day": 5, "password": "x"}, {"$2": ["a", "red"], "b": 1}, '
        '"2030-01-01T00:00:00.000001+02:00"]')
    assert arguments.shown((), {"as": given[1]}) == '[{"as":{"tags":[],"day":5}}]'


def test_steps_that_differ_in_a_secret_have_different_hashes_and_do_not_show_it() -> None:
    one, other = (Effect.of(len, (pydantic.SecretStr(each),), {}, {}) for each in "ab")
    assert one.hash_of_arguments() != other.hash_of_arguments()
    assert arguments.shown(one.args, {}) == '["**********"]'


def test_the_copy_of_a_model_shares_nothing_that_can_change() -> None:
    login = Login(password="x")
    [twin] = columns.save([login])()
    assert twin == login
    twin.tags.append("a")
    twin.day = 6
    assert (login, login.model_fields_set) == (Login(password="x"), {"password"})


class Folder(pydantic.BaseModel, extra="allow"):
    items: list[Any] = []
    _client: object = None

    @functools.cached_property
    def links(self) -> list[Any]:
        return [self, self]


@dataclasses.dataclass(frozen=True, slots=True)
class Box:
    items: list[Any]


def test_each_attempt_gets_the_arguments_as_they_were_at_the_call() -> None:
    def nested() -> list[Any]:
        return [1, [], Folder(), True, Box([[1.0], {}]), {"b": [2], 1: None}, (), ([3], "a"), {4},
                Folder.model_validate({"items": [Folder(items=[5]), NOW], "more": [6]}), Box([]),
                deque([[7]], 2), [Color.RED, b"x"], {"c": {}}]

    def clear(value: Any) -> None:
        if isinstance(value, (Folder, Box)):
            clear([value.items, getattr(value, "more", None)])
        elif isinstance(value, (list, tuple, dict, set, deque)):
            for each in value.values() if isinstance(value, dict) else value:
                clear(each)
            if not isinstance(value, tuple):
                value.clear()

    effect = Effect.of(print, tuple(nested()), {"named": nested()}, {})
    saved = effect.saved()
    for _ in range(2):
        clear([effect.args, effect.kwargs])
        effect = saved.copied()
        assert repr([effect.args, effect.kwargs]) == repr([tuple(nested()), {"named": nested()}])


def test_the_copy_of_a_model_shares_a_private_value_but_no_cached_one() -> None:
    folder = Folder()
    folder._client = client = object()
    folder.links.append("a")
    copies = columns.save([Folder(), folder])
    for _ in range(2):
        folder._client = None
        folder.links.clear()
        _, folder = copies()
        assert folder._client is client and folder.links[2:] == ["a"]


def codec(hint: Any) -> Codec:
    def function(unknown: Any) -> Any: ...

    function.__annotations__ = {"unknown": "OnlyForTypeCheckers", "return": hint}
    return Effect.of(function, (), {}, {}).result(is_strict=True)


def test_the_type_of_a_parameter_may_exist_only_for_type_checkers() -> None:
    def color(database: Connection | None = None) -> Color:
        return Color.RED

    effect = Effect.of(color, (), {}, {})
    assert effect.mismatch() == "" and effect.result().decode("red") is Color.RED
    assert "too many" in Effect.of(color, (1, 2), {}, {}).mismatch()
    assert Record().define(Types(), [Field("f", Color, factory=color)]).schema["f"]["default"]


@pytest.mark.parametrize("hint, value", [
    ("Receipt", Receipt(NOW)), (Awaitable[Color], Color.RED), (timedelta, timedelta(0, 0, 1)),
    (list["Login"], [Login(password="x")]), (float, float("nan")), (Any, {"a": [1.5, None]})])
def test_a_result_comes_back_equal(hint: Any, value: Any) -> None:
    back = codec(hint).decode(json.loads(json.dumps(codec(hint).encode(value))))
    assert type(back) is type(value) and (back == value or value != value and back != back)


@pytest.mark.parametrize("hint, value", [
    (Any, Color.RED), (Any, (1,)), (Any, Receipt(NOW)), (list[int], {1})])
def test_a_result_that_would_change_is_rejected(hint: Any, value: Any) -> None:
    with pytest.raises(Mismatch):
        codec(hint).encode(value)


@pytest.mark.parametrize("writer", [codec(Any), codec(tuple[int, Any])])
def test_no_writer_accepts_the_reserved_key(writer: Codec) -> None:
    with pytest.raises(Mismatch, match="reserved key"):
        writer.encode((200, {"$troupe.class": "fractions:Fraction", "value": "1/3"}))


def test_stored_tags_load_under_a_new_hint_and_from_a_former_module() -> None:
    login = {"$troupe.class": f"{__name__}:Login", "value": {"day": 1}}
    assert codec(list[Login]).decode([login]) == codec(Any).decode([login]) == [Login(day=1)]
    stored = {"$troupe.class": "troupe._context:Cron", "value": {"expression": "x"}}
    assert codec(Any).decode(stored) == troupe.Cron("x")


class Declined(Exception):
    def __init__(self, code: int, token: str) -> None:
        self.code, self._token, self.at = code, token, NOW

    def __str__(self) -> str:
        return f"declined in {self.at.year}"


@pytest.mark.parametrize("error, field", [
    (Declined(54, "secret"), "code"), (KeyError("a"), "args"),
    (FileNotFoundError(2, "missing", "a.txt"), "errno")])
def test_a_listed_error_keeps_its_class_message_and_fields(error: Exception, field: str) -> None:
    classes = [Exception, Declined, KeyError, FileNotFoundError]
    described = rejects.describe(error, classes)
    back = rejects.rebuild(str(error), described, classes[::-1])
    assert isinstance(back, type(error)) and "secret" not in str(described)
    assert (str(back), getattr(back, field)) == (str(error), getattr(error, field))


@pytest.mark.parametrize("factory, kind", [
    (lambda: int(time.time()), "json"), (lambda: date.today().year, "json"),
    (lambda: datetime.now().year, "json"), (lambda: random.choice([1, 1]), "json"),
    (functools.partial(random.getrandbits, 0), "json"), (lambda: len("abc"), "int64")])
def test_only_a_constant_default_is_registered(factory: Callable[[], int], kind: str) -> None:
    assert Record().define(Types(), [Field("f", int, factory=factory)]).schema["f"]["type"] == kind


def test_reading_the_clock_does_not_change_the_json_of_a_registered_field() -> None:
    class Open(pydantic.BaseModel, extra="allow"):
        year: int = pydantic.Field(default_factory=lambda: date.today().year)

    age = Field("f", timedelta, factory=lambda: timedelta(date.today().year))
    assert Record().define(Types(), [age]).encode({"f": timedelta(seconds=1)}) == {"f": 1000}
    assert Types().codec(Open).type == {"struct": "Open"}


def test_a_generated_default_may_be_optional() -> None:
    record = Record().define(Types(), [Field("f", float | None, factory=time.time)])
    assert record.decode(record.with_defaults({}))["f"] > 0
    assert record.decode(record.encode({"f": None})) == {"f": None}
