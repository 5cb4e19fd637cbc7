"""Durable actors and workflows on a Troupe cluster."""

from ._actors import api, internal, query, response
from ._app import App
from ._blocking import Client, Ref, Run
from ._client import AsyncClient, AsyncRef, AsyncRun, Observed, RunStatus
from ._context import Address, Context, Cron, Every, Message, Request, Response
from ._errors import (Cancelled, DefinitionError, Error, Reject, Retry, StepFailed, StepTimeout,
                      StepUncertain)
from ._replay import Step
from ._runs import WorkflowType
from ._steps import Attempt, attempt
from ._values import Exact, Retired
from ._workflow import Workflow

__all__ = [
    "Address", "App", "AsyncClient", "AsyncRef", "AsyncRun", "Attempt", "Cancelled", "Client",
    "Context", "Cron", "DefinitionError", "Error", "Every", "Exact", "Message", "Observed", "Ref",
    "Reject", "Request", "Response", "Retired", "Retry", "Run", "RunStatus", "Step", "StepFailed",
    "StepTimeout", "StepUncertain", "Workflow", "WorkflowType", "api", "attempt", "internal",
    "query", "response",
]
