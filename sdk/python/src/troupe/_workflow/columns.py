"""Saves values as they are now, and makes a fresh copy of them for each attempt of a step.

A saved copy of 5,000 models would be 20,000 more objects for the garbage collector to scan. So the
values of one class are saved together, by column: `[Point(1, 2), Point(3, 4)]` as `[1, 3]` and
`[2, 4]`. A column of strings or numbers then needs no Python code for each element.

Fields and collections must have no cycle. Hashing the arguments has already rejected those.
"""

import copy
import dataclasses
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from itertools import chain, islice, repeat
from operator import attrgetter, itemgetter
from typing import Any

import pydantic

Copies = Callable[[], Iterator[Any]]  # Each call gives new ones, in the order of the originals.
IMMUTABLE = frozenset({str, int, bool, float, bytes, type(None)})


def save(given: Iterable[Any]) -> Copies:
    values = list(given)
    kinds = set(map(type, values))
    if kinds <= IMMUTABLE:
        return values.__iter__
    if len(kinds) > 1:
        return _save_mixed(values)
    kind = values[0].__class__
    if kind in (list, tuple, set):
        sizes, elements = list(map(len, values)), save(chain.from_iterable(values))
        return lambda: _split(kind, elements(), sizes)
    if kind is dict:
        sizes, keys = list(map(len, values)), list(chain.from_iterable(values))
        elements = save(chain.from_iterable(map(dict.values, values)))
        return lambda: _split(dict, zip(keys, elements()), sizes)
    if issubclass(kind, pydantic.BaseModel):
        return _save_models(kind, values)
    if dataclasses.is_dataclass(kind):
        return _save_dataclasses(values)
    saved = list(map(_deep_copy, values))
    return lambda: map(_deep_copy, saved)


def _split(kind: Any, elements: Iterator[Any], sizes: list[int]) -> Iterator[Any]:
    return (kind(islice(elements, size)) if size else kind() for size in sizes)


def _assign(objects: list[Any], name: str, column: Iterable[Any]) -> None:
    """Also if they are frozen. The empty deque only drives the loop."""
    deque(map(object.__setattr__, objects, repeat(name), column), maxlen=0)


def _deep_copy(value: Any) -> Any:
    try:
        return copy.deepcopy(value)
    except TypeError:  # A read-only collection rejects the filling of its copy.
        return value


def _shallow_copies(dicts: Iterable[dict[str, Any] | None]) -> list[dict[str, Any] | None]:
    return [None if each is None else each.copy() for each in dicts]


def _save_mixed(values: list[Any]) -> Copies:
    kinds = list(map(type, values))
    groups = defaultdict(list)
    for kind, value in zip(kinds, values):
        groups[kind].append(value)
    saved = dict(zip(groups, map(save, groups.values())))

    def copies() -> Iterator[Any]:
        sources = {kind: group() for kind, group in saved.items()}
        return (next(sources[kind]) for kind in kinds)

    return copies


def _save_models(kind: type[pydantic.BaseModel], models: list[Any]) -> Copies:
    """The values of private attributes, such as clients, are shared."""
    names, states = list(kind.model_fields), list(map(vars, models))
    fields = [save(map(itemgetter(name), states)) for name in names]
    distinct: dict[frozenset[str], frozenset[str]] = {}
    sets = [distinct.setdefault(each, each)
            for each in map(frozenset, map(attrgetter("__pydantic_fields_set__"), models))]
    extras = save(map(attrgetter("__pydantic_extra__"), models))
    privates = _shallow_copies(map(attrgetter("__pydantic_private__"), models))
    # Such as cached properties. They are not hashed, so they may have cycles.
    others = [(index, name, _deep_copy(state[name])) for index, state in enumerate(states)
              if len(state) > len(names) for name in state if name not in names]

    def copies() -> Iterator[Any]:
        rows: list[dict[str, Any]] = [{} for _ in sets]
        for name, column in zip(names, fields):
            for row, value in zip(rows, column()):
                row[name] = value
        for index, name, value in others:
            rows[index][name] = _deep_copy(value)
        made = list(map(object.__new__, repeat(kind, len(rows))))
        _assign(made, "__dict__", rows)
        _assign(made, "__pydantic_fields_set__", map(set, sets))
        _assign(made, "__pydantic_extra__", extras())
        _assign(made, "__pydantic_private__", _shallow_copies(privates))
        return iter(made)

    return copies


def _save_dataclasses(values: list[Any]) -> Copies:
    """Attributes that are no parameters of `__init__` are shared."""
    shallow = list(map(copy.copy, values))
    fields = {field.name: save(map(attrgetter(field.name), values))
              for field in dataclasses.fields(values[0]) if field.init}

    def copies() -> Iterator[Any]:
        made = list(map(copy.copy, shallow))
        for name, column in fields.items():
            _assign(made, name, column())
        return iter(made)

    return copies
