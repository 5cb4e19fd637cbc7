"""The limits of what a worker sends in one result or record."""

from typing import Any

from .._errors import Mismatch

# A result beyond these would make the server reject the whole request.
_RESULT_BYTES_MAX = 12 << 20
_RESULT_VALUES_MAX = 500_000
LEVELS_MAX = 42


def check_size(result: dict[str, Any], encoded: bytes) -> None:
    if len(encoded) > _RESULT_BYTES_MAX:
        raise Mismatch(f"the result, state and actions have {len(encoded)} bytes as JSON")
    if (encoded.count(b"{") + encoded.count(b"[") <= LEVELS_MAX
            and len(encoded) < 2 * _RESULT_VALUES_MAX):
        return
    level: list[Any] = [result]
    values = 0
    for _ in range(LEVELS_MAX):
        level = [inner for outer in level if isinstance(outer, (dict, list))
                 for inner in (outer.values() if isinstance(outer, dict) else outer)]
        values += len(level)
        if values > _RESULT_VALUES_MAX:
            raise Mismatch(f"the result, state and actions have over {_RESULT_VALUES_MAX} values")
        if not level:
            return
    raise Mismatch("the result, state or an action is nested too deeply")
