"""Durable actors and workflows on a Troupe cluster."""

from ._actors import api, internal, query, response
from ._app import App
from ._attempts import Attempt, attempt
from ._blocking import Client, Ref, Run
from ._client import AsyncClient, AsyncRef, AsyncRun, Observed, RunEvent, RunStatus
from ._context import Address, Context, Cron, Every, Message, Request, Response
from ._errors import (Cancelled, DefinitionError, Error, Reject, Retry, RunCancelled, StepFailed,
                      StepTimeout, StepUncertain)
from ._steps import Limit, Step
from ._tables import Table
from ._tokens import IssuedToken, Permission
from ._values import Exact, Retired
from ._workflow import Workflow
from ._workflow_types import WorkflowType

__all__ = [
    "Address", "App", "AsyncClient", "AsyncRef", "AsyncRun", "Attempt", "Cancelled", "Client",
    "Context", "Cron", "DefinitionError", "Error", "Every", "Exact", "IssuedToken", "Limit",
    "Message", "Observed", "Permission", "Ref", "Reject", "Request", "Response", "Retired", "Retry",
    "Run", "RunCancelled", "RunEvent", "RunStatus", "Step", "StepFailed", "StepTimeout",
    "StepUncertain", "Table", "Workflow", "WorkflowType", "api", "attempt", "internal", "query",
    "response",
]
