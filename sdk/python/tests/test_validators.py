"""A class's validators change a message once, or it is rejected. No node is involved."""

import dataclasses
from typing import Annotated, Any, Self

import pydantic
import pytest

import troupe
from in_memory import run_turn
from test_live_runs import continued
from troupe._values.codecs import encode_untyped
from troupe._values.validators import sending


class Login(pydantic.BaseModel):
    name: Annotated[str, pydantic.AfterValidator(str.lower)]
    password: Annotated[str, pydantic.AfterValidator(lambda text: f"h({text})")]


@dataclasses.dataclass
class PlainLogin:
    name: str
    password: str

    def __post_init__(self) -> None:
        self.name, self.password = self.name.lower(), f"h({self.password})"


class WholeLogin(pydantic.BaseModel):
    name: str
    password: str

    @pydantic.model_validator(mode="after")
    def hashed(self) -> Self:
        self.name, self.password = self.name.lower(), f"h({self.password})"
        return self


class Team[T](pydantic.BaseModel):
    logins: list[T]


ANN = {"name": "Ann", "password": "x"}
HASHED = {"name": "ann", "password": "h(x)"}
CLASSES = pytest.mark.parametrize("cls", [Login, PlainLogin, WholeLogin])


def echo_app(hint: Any) -> troupe.App:
    app = troupe.App("a")

    @app.actor
    class Echo:
        @troupe.api
        def echo(self, c: troupe.Context, value: hint) -> Any:
            return encode_untyped(value)

    return app


def received(hint: Any, value: Any, kind: str = "call") -> Any:
    item = {"kind": kind, "name": "echo", "params": {"value": value}}
    return run_turn(echo_app(hint), "Echo", {}, [item])[0]


def sent(value: Any) -> Any:
    """As a client encodes it."""
    handler = echo_app(type(value))._types["Echo"].handlers["echo"]
    return sending(handler.message, (value,), {})["value"]


@CLASSES
@pytest.mark.parametrize("kind", ["call", "query"])
def test_json_gets_the_changes_of_all_validators(cls: type, kind: str) -> None:
    assert received(cls, ANN, kind) == {"value": HASHED}


@CLASSES
@pytest.mark.parametrize("kind", ["message", "request", "timer"])
def test_a_command_from_the_app_arrives_as_it_was_sent(cls: type, kind: str) -> None:
    assert received(cls, HASHED, kind) == {"value": HASHED}


@CLASSES
def test_a_sender_rejects_an_object_that_would_be_hashed_again(cls: type) -> None:
    with pytest.raises(ValueError, match=f"password: would arrive changed.* {cls.__name__} .*hint"):
        sent(cls(**ANN))


def test_an_unset_default_may_be_sent_because_only_the_worker_validates_it() -> None:
    class Order(pydantic.BaseModel):
        cents: Annotated[int, pydantic.AfterValidator(lambda cents: cents + 10)] = 0

    class EagerOrder(Order, validate_default=True):
        pass

    assert received(Order, sent(Order())) == {"value": {"cents": 10}}
    with pytest.raises(ValueError, match="cents: would arrive changed"):
        sent(EagerOrder())


@pytest.mark.parametrize("cls", [Login, PlainLogin])
def test_json_inside_a_model_is_changed_once(cls: Any) -> None:
    assert received(Team[cls], {"logins": [ANN]}) == {"value": {"logins": [HASHED]}}


@pytest.mark.parametrize("hint, value, kind", [
    (Team[WholeLogin], {"logins": [ANN]}, "call"),
    (Annotated[list[WholeLogin], pydantic.Field(min_length=1)], [ANN], "call"),
    (Annotated[list[WholeLogin], pydantic.Field(min_length=1)], [HASHED], "message")])
def test_a_message_is_rejected_if_pydantic_would_change_an_object_in_it_twice(
        hint: Any, value: Any, kind: str) -> None:
    result = received(hint, value, kind)
    assert result["code"] == "invalid_argument"
    assert "WholeLogin would change it twice" in result["reject"]


def test_a_model_validator_that_normalises_may_run_twice() -> None:
    class Member(pydantic.BaseModel):
        name: str

        @pydantic.model_validator(mode="after")
        def lowered(self) -> Self:
            self.name = self.name.lower()
            return self

    assert received(Team[Member], {"logins": [{"name": "Ann"}]}) == {
        "value": {"logins": [{"name": "ann"}]}}


def test_a_run_s_input_is_changed_once_also_in_a_replay() -> None:
    async def flow(w: troupe.Workflow, login: Login) -> str:
        return login.password

    *history, end = continued(flow, [], given={"login": ANN})
    assert end["value"] == continued(flow, history, given={"login": ANN})[-1]["value"] == "h(x)"
