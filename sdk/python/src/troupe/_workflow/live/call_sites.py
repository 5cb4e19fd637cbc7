"""Reads from the bytecode what a function does after a call. An offset is a frame's `f_lasti`."""

import dis
import functools
from types import CodeType

_ENDS_OF_EXPRESSIONS = ("STORE_", "POP_", "RETURN_")
_TESTS = ("POP_JUMP", "UNARY_NOT", "TO_BOOL")


def _after(code: CodeType, offset: int) -> list[dis.Instruction]:
    return [each for each in dis.get_instructions(code)
            if each.offset > offset and each.opname != "EXTENDED_ARG"]


@functools.lru_cache(maxsize=1024)
def is_condition(code: CodeType, offset: int) -> bool:
    """Whether the call's value is tested and then dropped."""
    return _after(code, offset)[0].opname.startswith(_TESTS)


@functools.lru_cache(maxsize=1024)
def assigned_by(code: CodeType, offset: int) -> str:
    """The captured variable that the call's own statement assigns, if any."""
    for each in _after(code, offset):
        if each.opname.startswith(_ENDS_OF_EXPRESSIONS):
            return each.argval if each.opname == "STORE_DEREF" else ""
    return ""


@functools.lru_cache(maxsize=1024)
def assigned_below(code: CodeType, offset: int) -> frozenset[str]:
    """The captured variables that later statements assign, other than as a loop's variable."""
    found, is_in_loop_head = set(), False
    for each in _after(code, offset):
        if not each.opname.startswith(("STORE_", "UNPACK_")):
            is_in_loop_head = each.opname == "FOR_ITER"
        elif each.opname == "STORE_DEREF" and not is_in_loop_head:
            found.add(each.argval)
    return frozenset(found)
