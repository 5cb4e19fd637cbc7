"""Runs an agent of Pydantic AI in a workflow, with its model requests and tool calls as steps.

It needs the SDK's extra `pydantic-ai`. The manual's page "Run an agent" has the rules.
"""

from importlib.util import find_spec as _find_spec

if _find_spec("pydantic_ai") is None:
    raise ModuleNotFoundError(
        "troupe.pydantic_ai needs the SDK's extra; in a checkout, run "
        "pip install './sdk/python[pydantic-ai]'", name="pydantic_ai")

from ._capability import TroupeDurability

__all__ = ["TroupeDurability"]
