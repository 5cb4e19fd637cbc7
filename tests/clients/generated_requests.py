"""Validates the OpenAPI documents of echo_apps.py, and runs Schemathesis against that node."""

import json
import subprocess

import echo_apps
import installed

NAME = "openapi schema"
CLAIM = "the documents are valid, and Schemathesis finds no disagreement with the node"
SOURCE = echo_apps.SOURCE / "schemathesis"
# Each app once, and each form of 64-bit integers once.
DOCUMENTS = ("/actors/v1/native/openapi.json?int64=string", "/actors/v1/remote/openapi.json")
EXCLUDED = (
    "positive_data_acceptance",  # hooks.py replaces it
    "negative_data_rejection",  # a request may have either form of a 64-bit integer
    "unsupported_method", "allow_header_conformance",  # one route serves calls and events
)


def install():
    return installed.environment("schemathesis", SOURCE / "requirements.txt")


def run(folder, *command):
    """Without this process's environment, which may name an HTTP proxy."""
    done = subprocess.run(command, cwd=folder, text=True, capture_output=True, check=False,
                          env={"SCHEMATHESIS_HOOKS": str(SOURCE / "hooks.py")},
                          timeout=installed.TIMEOUT_S)
    if done.returncode != 0:
        print(done.stdout + done.stderr, flush=True)
    assert done.returncode == 0, "see the output above"


def check_nullable(schema):
    """OpenAPI 3.0.3 ignores `nullable` without `type`, which the validator does not report."""
    assert "nullable" not in schema or "type" in schema, schema
    return schema


def check(python):
    with echo_apps.running() as node:
        for target in DOCUMENTS:
            path = node.directory / "openapi.json"
            text = json.dumps(node.get_json(target))
            json.loads(text, object_hook=check_nullable)
            path.write_text(text, encoding="utf-8")
            run(node.directory, python, "-m", "openapi_spec_validator", path)
            run(node.directory, python.with_name("schemathesis"), "run", path,
                "--origin", f"http://{node.http_address}", "--generation-deterministic",
                "--max-examples", "10", "--phases", "coverage,fuzzing", "--no-color",
                "--suppress-health-check", "all", "--exclude-checks", ",".join(EXCLUDED))
