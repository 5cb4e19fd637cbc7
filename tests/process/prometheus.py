"""A real Prometheus on a free loopback port."""

import contextlib
import pathlib
import shutil
import subprocess
import tempfile
import urllib.parse

from cluster import LOOPBACK, free_port
from http_client import Client
from programs import ROOT
from waiting import wait_until


def tool(name):
    """prometheus or promtool; scripts/test.sh unpacks them if the system has none."""
    return shutil.which(name) or ROOT / "build" / "tools" / "usr" / "bin" / name


class Prometheus:
    """Runs with the YAML text `configuration`, and scrapes every second."""

    def __init__(self, configuration):
        self.configuration = ("global: {scrape_interval: 1s, evaluation_interval: 1s}\n"
                              + configuration)
        self.port = free_port()

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
            (folder / "prometheus.yml").write_text(self.configuration)
            self.process = stack.enter_context(subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", tool("prometheus"), "--log.level=error",
                 "--config.file=prometheus.yml", "--storage.tsdb.path=data",
                 f"--web.listen-address={LOOPBACK}:{self.port}"], cwd=folder))
            stack.callback(self.process.kill)
            wait_until(self.is_ready, "Prometheus is ready")
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def request(self, target):
        with contextlib.closing(Client(self.port)) as client:
            return client.request("GET", target)

    def is_ready(self):
        assert self.process.poll() is None, "Prometheus has exited"
        return self.request("/-/ready").status == 200

    def query(self, expression, **parameters):
        """A list of (labels, value). The values are strings, so that NaN equals NaN."""
        response = self.request(
            "/api/v1/query?" + urllib.parse.urlencode({"query": expression, **parameters}))
        assert response.status == 200, (expression, response.body)
        return [(each["metric"], each["value"][1]) for each in response.json()["data"]["result"]]
