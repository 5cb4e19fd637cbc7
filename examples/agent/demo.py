"""Runs three nodes with temporary data, two workers and the web server, until Ctrl-C."""

import argparse
import contextlib
import os
import signal
import socket
import threading
from pathlib import Path

import uvicorn

from troupe.testing import Cluster

HERE = Path(__file__).resolve().parent


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, default=8000, help="the page's port; 0 for a free one")
    port = parser.parse_args().port
    if (built := HERE / "../../build/release/apps/trouped").exists():
        os.environ.setdefault("TROUPED", str(built))
    for stop in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(stop, signal.default_int_handler)

    with socket.create_server(("127.0.0.1", port)) as listener, Cluster() as cluster:
        os.environ["TROUPE_ENDPOINTS"] = ",".join(cluster.endpoints)
        print("node PIDs:  ", *(node.pid for node in cluster.nodes))
        print("worker PIDs:", *[cluster.start_worker(HERE / "agent.py").pid for _ in range(2)])
        print(f"console:     http://{cluster.endpoints[0]}/")
        print(f"chat:        http://127.0.0.1:{listener.getsockname()[1]}/", flush=True)
        # On the main thread, Uvicorn would catch Ctrl-C and wait for the endless event streams.
        server = uvicorn.Server(uvicorn.Config("web:api", log_level="warning"))
        thread = threading.Thread(target=server.run, args=([listener.dup()],), daemon=True)
        thread.start()
        thread.join()


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        main()
