"""Fails a migration that reads a retired field whose value the node has not sent."""

import dataclasses
import functools
import sys
import types
from typing import Any, NoReturn


class Unknown:
    """Takes the place of the value, and fails any use."""

    def __init__(self, name: str) -> None:
        self._name = name

    def _fail(self, *_: object) -> NoReturn:
        raise RuntimeError(f"migrate uses the retired field {self._name}, but a node of an earlier "
                           "release sends no retired fields; upgrade every node")

    __getattr__ = __bool__ = __eq__ = __hash__ = __iter__ = __len__ = __repr__ = _fail


@functools.cache
def _guarding(cls: Any) -> type:
    def get(self: object, name: str) -> Any:
        value = cls.__getattribute__(self, name)
        # `dataclasses.replace` only passes it on.
        if type(value) is Unknown and sys._getframe(1).f_globals is not vars(dataclasses):
            value._fail()
        return value

    return types.new_class(cls.__name__, (cls,), exec_body=lambda members: members.update(
        __getattribute__=get, __slots__=(), __module__=cls.__module__))


def guard(made: Any, values: dict[str, Any]) -> None:
    """No value can notice `is None`, so the object that has it fails the read."""
    if any(type(each) is Unknown for each in values.values()):
        object.__setattr__(made, "__class__", _guarding(made.__class__))
