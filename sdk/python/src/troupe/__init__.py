"""Durable actors and workflows on a Troupe cluster."""

from ._app import App
from ._client.asynchronous import AsyncClient, AsyncRef, AsyncRun, Observed, RunEvent
from ._client.blocking import Client, Ref, Run
from ._client.tokens import IssuedToken, Permission
from ._definitions.actors import api, internal, query, response
from ._definitions.context import Address, Context, Cron, Every, Message, Request, Response
from ._definitions.tables import Table
from ._definitions.workflows import RunStatus, WorkflowType
from ._errors import (DefinitionError, Error, Reject, Retry, RunCancelled, StepFailed, StepTimeout,
                      StepUncertain)
from ._values.codecs import Exact, Retired
from ._workflow.attempts import Attempt, attempt
from ._workflow.context import RunRef, Steps, Workflow, current_workflow
from ._workflow.effects import Limit
from ._workflow.steps import FunctionStep, Step, Winner

__all__ = [
    "Address", "App", "AsyncClient", "AsyncRef", "AsyncRun", "Attempt", "Client", "Context", "Cron",
    "DefinitionError", "Error", "Every", "Exact", "FunctionStep", "IssuedToken", "Limit", "Message",
    "Observed", "Permission", "Ref", "Reject", "Request", "Response", "Retired", "Retry", "Run",
    "RunCancelled", "RunEvent", "RunRef", "RunStatus", "Step", "StepFailed", "StepTimeout",
    "StepUncertain", "Steps", "Table", "Winner", "Workflow", "WorkflowType", "api", "attempt",
    "current_workflow", "internal", "query", "response",
]
