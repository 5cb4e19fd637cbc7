"""Generates a Python client from the shop's OpenAPI document, and calls the shop with it."""

import json
import pathlib
import subprocess

import installed
from cluster import Cluster
from programs import program

NAME = "openapi python"
CLAIM = "a client generated from the OpenAPI document calls the shop"
SOURCE = installed.SOURCE / "openapi"


def install():
    """A Python that has the generator."""
    return installed.environment("openapi", SOURCE / "requirements.txt")


def run(folder, *command):
    """Without this process's environment, which may name an HTTP proxy."""
    done = subprocess.run(command, cwd=folder, env={"PYTHONPATH": str(folder)}, text=True,
                          capture_output=True, timeout=installed.TIMEOUT_S, check=False)
    assert done.returncode == 0, (done.stdout + done.stderr)[-550:]


def check(python):
    with Cluster(1) as cluster:
        node, folder = cluster.nodes[0], pathlib.Path(cluster.directory)
        node.program = program("shop")
        cluster.start()
        url = f"http://{node.http_address}"
        (folder / "config.json").write_text(json.dumps({"post_hooks": []}), encoding="utf-8")
        # The generator skips what it does not understand, with only a warning.
        run(folder, python, "-m", "openapi_python_client", "generate", "--fail-on-warning",
            "--url", f"{url}/actors/v1/shop/openapi.json", "--meta", "none",
            "--config", "config.json")
        run(folder, python, SOURCE / "driver.py", url)
