"""Checks a worker's option `types`, and names those types for the nodes."""

from collections.abc import Sequence
from typing import Any

from .._definitions.app import AppDefinition
from .._definitions.workflows import WorkflowType

ServedTypes = Sequence[str | type | WorkflowType[..., Any]]
_BYTES_MAX = 2048


def list_of_types(app: AppDefinition, given: ServedTypes | None) -> str:
    """Empty for all types."""
    if given is None:
        return ""
    if isinstance(given, str) or not given:
        raise ValueError("types must be a list with at least one actor type or workflow")
    names = []
    for one in given:
        name = next((name for name, declared in app._types.items()
                     if one in (name, app._workflows.get(name, declared.cls))), None)
        if name is None:
            raise ValueError(f"types has {one!r}, which the app {app.name} does not have")
        names.append(name)
        if name in app._workflows:
            names.append(app._workflows[name]._steps.name)
    listed = ",".join(dict.fromkeys(names))
    if len(listed) > _BYTES_MAX:
        raise ValueError(f"the names in types take {len(listed)} bytes; the limit is {_BYTES_MAX}")
    return listed
