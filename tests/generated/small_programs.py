"""Lists every program with a given number of parts. Independent of how programs run.

A program is written as nested calls, and a comma is a sequence:

    step_undo, catch(deadline(child(call_undo))), unawaited(step)
"""

import ast
from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

ACTIONS = ("step_undo", "step", "call_undo", "call")
CHILDREN = ("child", "child_undo")
WAITS = {"unawaited": 1, "deadline": 1, "parallel": 2, "gather": 2, "race": 2}  # With their steps.
SCOPES = ("shield", "catch")
NAMES = (*ACTIONS, *CHILDREN, *WAITS, *SCOPES)
# Shapes of ordinary programs that have too many parts to be enumerated.
LARGER = (
    "step_undo, shield(step, step)",
    "step_undo, shield(step, unawaited(step))",
    "step_undo, race(step, step)",
    "step_undo, child(shield(step))",
    "step_undo, unawaited(child(step_undo, step)), step",
    "catch(deadline(step_undo)), step",
    "catch(deadline(child(step_undo))), step",
    "catch(child(step_undo, step)), step",
    "catch(gather(step_undo, step)), step",
    "race(child(step_undo), step_undo)",
    "parallel(child(step_undo), child(shield(step))), step",
    "child(child(step_undo)), step",
    "child(unawaited(step_undo)), step",
)


class Part(NamedTuple):
    name: str
    parts: tuple["Part", ...] = ()

    def __str__(self) -> str:
        return f"{self.name}({text_of(self.parts)})" if self.parts else self.name


Program = tuple[Part, ...]


class Step(NamedTuple):
    """An effect, a call or a child. Steps count from 1, in the order of the program's text."""

    number: int
    kind: str  # "step", "call" or "child"
    has_undo: bool
    run: int  # 0, or the number of the child that starts it
    is_shielded: bool  # In its own run.


def text_of(program: Program) -> str:
    return ", ".join(map(str, program))


def has_part(program: Program, name: str) -> bool:
    return any(each.name == name or has_part(each.parts, name) for each in program)


def parse(text: str) -> Program:
    def part_of(node: ast.expr) -> Part:
        match node:
            case ast.Name(name) if name in ACTIONS:
                return Part(name)
            case ast.Call(ast.Name(name), [*given]) if given:
                parts = tuple(map(part_of, given))
                if name in CHILDREN + SCOPES or WAITS.get(name) == len(parts) and all(
                        each.name in ACTIONS + CHILDREN for each in parts):
                    return Part(name, parts)
        raise ValueError(f"{ast.unparse(node)} is not a part")

    match ast.parse(f"{text},", mode="eval").body:
        case ast.Tuple(nodes):
            return tuple(map(part_of, nodes))
    raise ValueError(f"{text} is not a program")


@cache
def programs(size: int, without: frozenset[str] = frozenset()) -> list[Program]:
    """Those with exactly this many parts. A sequence and an undo step are not parts."""
    if size == 0:
        return [()]
    return [(statement, *rest) for first in range(1, size + 1)
            for statement in _statements(first, without) if statement.name not in without
            for rest in programs(size - first, without)]


def _steps(size: int, without: frozenset[str]) -> list[Part]:
    if size <= 1:
        return [Part(name) for name in ACTIONS if name not in without] * size
    return [Part(name, body) for name in CHILDREN if name not in without
            for body in programs(size - 1, without)]


def _statements(size: int, without: frozenset[str]) -> Iterator[Part]:
    yield from _steps(size, without)
    for name, count in WAITS.items():
        if count == 1:
            yield from (Part(name, (step,)) for step in _steps(size - 1, without))
        else:
            yield from (Part(name, (one, other)) for first in range(1, size - 1)
                        for one in _steps(first, without)
                        for other in _steps(size - 1 - first, without))
    for name in SCOPES if size > 1 else ():
        yield from (Part(name, body) for body in programs(size - 1, without)
                    if [each.name for each in body] != [name])  # The second one adds nothing.


@cache
def steps_of(program: Program) -> dict[int, Step]:
    found: dict[int, Step] = {}

    def add(parts: Program, run: int, is_shielded: bool) -> None:
        for each in parts:
            kind, _, undo = each.name.partition("_")
            if each.name in ACTIONS + CHILDREN:
                number = len(found) + 1
                found[number] = Step(number, kind, bool(undo), run, is_shielded)
                add(each.parts, number, False)
            else:
                add(each.parts, run, is_shielded or kind == "shield")

    add(program, 0, False)
    return found
