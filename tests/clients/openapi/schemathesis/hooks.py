"""Checks that the node accepts valid requests, given the rules that OpenAPI 3.0 cannot express."""

import re
import uuid

import schemathesis

NOT_EXPRESSIBLE = re.compile("|".join([
    r"^cursor: ",  # it must come from a response
    r"has \d+ bytes; it must have 1 to 256",  # maxLength counts characters
    r"\.\(key\)' must be an integer",  # the keys of a map
    r"^(subject|permissions)[:.]",  # of a token: bytes, actions, and either keys or a prefix
    r"has more than one condition",  # a field's value, and `unset`
    r"from must be at least 1, and limit from 1 to 100",  # the handler `steps` checks these
]))


def is_within(value, low, high):
    return re.fullmatch("[0-9]+", str(value)) and low <= int(value) <= high


def choose_one_kind_of_list(query):
    """A workflow's route lists either actors or runs, and each takes only its own parameters."""
    if "runs" in query:
        unusable = ["states", *(name for name, value in query.items() if value == "")]
        unusable += ["limit"] if query["runs"] == "count" else []
        if query.get("phase") not in ("running", "stuck", "completed", "failed"):
            unusable.append("phase")
    else:
        unusable = ["version", "started_after_ms", "started_before_ms"]
    for name in unusable:
        query.pop(name, None)


@schemathesis.hook
def before_call(_context, case, _kwargs):
    """Replaces valid values that would make a request wait, time out or conflict."""
    query = case.query = case.query or {}
    if is_within(query.get("timeout_ms"), 1, 60_000):
        query["timeout_ms"] = 60_000
    if case.path.endswith("/events") and is_within(query.get("wait_ms", 0), 0, 60_000):
        query["wait_ms"] = 0
    if case.path.endswith("/status") and "Prefer" in (case.headers or {}):
        case.headers["Prefer"] = re.sub("[0-9]+", "0", str(case.headers["Prefer"]))
    if any(parameter.name == "runs" for parameter in case.operation.query):
        choose_one_kind_of_list(query)
    # Without it, the node responds in the form that the other document describes.
    if any(parameter.name == "int64" for parameter in case.operation.query):
        query.setdefault("int64", "string")
    if "key" in query and case.path_parameters:
        case.path_parameters["key"] = "-"
    if case.meta.generation.mode.is_positive and "Idempotency-Key" in (case.headers or {}):
        case.headers["Idempotency-Key"] = str(uuid.uuid4())


@schemathesis.check
def accepts_valid_requests(_context, response, case):
    if case.meta.generation.mode.is_positive and response.status_code not in (200, 202, 422):
        assert NOT_EXPRESSIBLE.search(response.json()["message"]), "a valid request was rejected"
