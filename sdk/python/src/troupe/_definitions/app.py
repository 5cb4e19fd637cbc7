"""The declarations of one app, and the registration that follows from them."""

from collections.abc import Callable
from datetime import timedelta
from typing import Any

from .._errors import DefinitionError, misdeclared
from .._values.codecs import Types, check_name, milliseconds, struct_name
from .._variables import adopt_settings
from .actors import ActorType
from .workflows import WorkflowType


class AppDefinition:
    def __init__(self, name: str, version: int, shards: int, idempotency_key_ttl: timedelta,
                 workflow_retention: timedelta) -> None:
        self.name = name
        self.version = version
        self.shards = shards
        self._key_ttl_ms = milliseconds(idempotency_key_ttl)
        self._retention_ms = milliseconds(workflow_retention)
        self._endpoints: set[str] = set()  # Of its workers in this process.
        self._known = Types()
        self._types: dict[str, ActorType] = {}
        self._workflows: dict[str, WorkflowType[..., Any]] = {}
        self._starts: list[Callable[[], dict[str, Any]]] = []

    def schema(self) -> dict[str, Any]:
        """The app's registration. Raises DefinitionError."""
        adopt_settings()  # Every kind of worker starts here.
        if not self._types:
            raise DefinitionError(f"the app {self.name} has no actor type and no workflow")
        actors = {name: each.schema() for name, each in self._types.items()}
        structs = {}
        json_schemas = {place: schema for each in self._types.values()
                        for place, schema in each.json_schemas().items()}
        for cls, record in self._known.structs.items():
            name = struct_name(cls)
            if name in structs or name in actors:
                raise misdeclared(cls, "another struct or actor type has this name; rename one, "
                                       f"or use Annotated[{cls.__name__}, troupe.Exact]")
            structs[check_name(name)] = record.schema
            json_schemas |= {f"{name}/{field}": each for field, each in record.json_schemas.items()}
        return {"version": self.version, "shards": self.shards, "actors": actors,
                "structs": structs, "starts": [start() for start in self._starts],
                "idempotency_key_ttl_ms": self._key_ttl_ms,
                "workflow_retention_ms": self._retention_ms,
                **({"json_schemas": json_schemas} if json_schemas else {})}

    def _add(self, declared: ActorType, source: object) -> None:
        adopt_settings()  # The worker may start on another thread.
        if self._types.setdefault(declared.name, declared) is not declared:
            raise misdeclared(source, f"the app {self.name} already has a type {declared.name}")
