"""How a model's JSON shows the fields that were never set, for `model_dump(exclude_unset=True)`.

Each function changes `encoded`. `schema` describes the model's fields as in a registration.
"""

from collections.abc import Callable
from typing import Any

Marker = Callable[[dict[str, Any], set[str], dict[str, Any]], None]
LISTED = "$unset"


def omit_defaults(encoded: dict[str, Any], unset: set[str], schema: dict[str, Any]) -> None:
    """For a receiver with the same schema. An unset list may still have been appended to."""
    for name in unset:
        if "default" in schema[name] and encoded[name] == schema[name]["default"]:
            del encoded[name]


def omit_nulls(encoded: dict[str, Any], unset: set[str], schema: dict[str, Any]) -> None:
    """For a receiver whose defaults are unknown."""
    omit_defaults(encoded, {name for name in unset if encoded[name] is None}, schema)


def list_names(encoded: dict[str, Any], unset: set[str], schema: dict[str, Any]) -> None:
    """For a journal, whose values must not change when a later version changes a default."""
    encoded[LISTED] = sorted(unset)
