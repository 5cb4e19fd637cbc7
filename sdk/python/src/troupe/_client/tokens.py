"""What a backend asks for in a token for an end user, and what it gets."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from .._definitions.actors import type_of
from .._definitions.workflows import WorkflowType


class Permission:
    """Actions on the actors or runs that have one of these `keys`, or else this `prefix`.

    An action is a handler, or "call:HANDLER", "watch", "list", "states", "r", "w" or "rw".
    """

    def __init__(self, actor: type | str | WorkflowType[..., Any], /,
                 *actions: str | Callable[..., object], keys: Iterable[str] | None = None,
                 prefix: str | None = None) -> None:
        if isinstance(keys, str) or (keys is None) == (prefix is None):
            raise TypeError('give either a list of keys, or a prefix, which is "" for all keys')
        declared = None
        if isinstance(actor, WorkflowType):
            self._app, name = actor._app.name, actor.name
        elif not isinstance(actor, str):
            declared = type_of(actor)
            self._app, name = declared.app, declared.name
        elif actor.count("/") == 1:
            self._app, name = actor.split("/")
        else:
            raise ValueError(f"name an actor type as APP/TYPE, not {actor!r}")

        def text(action: str | Callable[..., object]) -> str:
            if isinstance(action, str):
                return action
            if declared is None:
                raise TypeError('name the handler as "call:HANDLER", or give the actor\'s class')
            return "call:" + declared.handler(action).name

        self._members = {"type": name, "actions": [text(each) for each in actions],
                         **({"prefix": prefix} if keys is None else {"keys": list(keys)})}


@dataclass(frozen=True)
class IssuedToken:
    token: str = field(repr=False)
    caller: str  # What handlers get as `c.caller`: "user:" and the subject.
    expires: datetime
