"""The HTTP API, on real processes."""

import asyncio
import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

import httpx
import pytest

import agent
import model

HERE = Path(__file__).parent


@contextlib.contextmanager
def python(*arguments, **options):
    with subprocess.Popen([sys.executable, *arguments], cwd=HERE, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def connect(url):
    return httpx.Client(base_url=url, timeout=120, trust_env=False)


@pytest.fixture
def http(troupe_cluster):
    env = {**os.environ, "TROUPE_ENDPOINTS": ",".join(troupe_cluster.endpoints)}
    with socket.create_server(("127.0.0.1", 0)) as listener:
        fd, port = listener.fileno(), listener.getsockname()[1]
        with python("-m", "uvicorn", "web:api", f"--fd={fd}", pass_fds=[fd], env=env):
            with connect(f"http://127.0.0.1:{port}") as client:
                yield client


def follow(http, path):
    with http.stream("GET", path) as response:
        pings = 0  # FastAPI sends one after 15 idle seconds, so the client's timeout never ends.
        for line in response.raise_for_status().iter_lines():
            pings += line.startswith(":")
            assert pings < 10, f"{path} has no more events"
            if line.startswith("data:"):
                yield json.loads(line.removeprefix("data:"))


def test_a_reply_continues_after_its_leader_and_its_worker_are_killed(troupe_cluster, http):
    def post(path, **body):
        return http.post(path, json=body).status_code

    worker = troupe_cluster.start_worker(__file__, "First try")
    views = follow(http, "/chats/c/events")
    assert next(views)["messages"] == []
    assert post("/chats/c/messages", text="") == 422
    assert post(f"/chats/c/messages/{2**64}/decision", ok=True) == 422
    assert post("/chats/c/messages", text="Email a@example.com b@example.com c@example.com") == 200
    assert post("/chats/c/messages", text="Hello") == 409
    run = next(view["run"] for view in views if view["run"])
    drafts = follow(http, f"/runs/{run}/drafts")
    assert {"number": 1, "text": "First try"} in drafts

    troupe_cluster.leader("agent").kill()
    worker.kill()
    worker = troupe_cluster.start_worker(__file__, "Second try")
    assert {"number": 1, "text": "Second try"} in drafts
    assert {"number": 1, "text": "Second try"} in follow(http, f"/runs/{run}/drafts")

    worker.kill()
    troupe_cluster.start_worker(agent.__file__)
    pending = (view["pending"] for view in views if view["pending"])
    assert post(f"/chats/c/messages/{next(pending)}/decision", ok=True) == 200
    assert post(f"/chats/c/messages/{next(pending)}/decision", ok=False) == 200
    next(pending)
    assert post("/chats/c/stop") == 200
    assert not next(views)["run"]
    assert [message["text"] for message in http.get("/chats/c").json()["messages"][1:]] == [
        "I will send the report, if you approve.",
        "email a@example.com", "Sent to a@example.com.",
        "email b@example.com", "Denied by the user.",
        "email c@example.com", "Stopped."]


def test_the_demo_serves_the_page_and_leaves_no_process():
    with python("demo.py", "--port=0", stdout=subprocess.PIPE, text=True) as demo:
        nodes, workers, _, (url,) = (
            demo.stdout.readline().partition(":")[2].split() for _ in range(4))
        with connect(url) as http:
            assert "Troupe agent" in http.get("/").text
            views = follow(http, "/chats/c/events")
            assert not next(views)["run"]
            demo.send_signal(signal.SIGINT)
            assert demo.wait(120) == 0
    for pid in nodes + workers:
        with pytest.raises(ProcessLookupError):
            os.kill(int(pid), 0)


async def stream_without_end(history):
    """A model for a worker that must be in the middle of a message when it is killed."""
    for token in sys.argv[1]:
        yield token
    while True:
        yield await asyncio.sleep(0.05, "")


if __name__ == "__main__":
    model.stream = stream_without_end
    agent.app.run()
