"""The steps for a Spring Cloud Alibaba application."""

import http.server
import json
import pathlib
import shutil
import subprocess
import tempfile
import threading

from cluster import free_port
from http_client import Client
from waiting import wait_until
from walk import START_S, Walk, same, step, within

GREETING = "greeting: {}\n"


class Application:
    """A program that serves HTTP on loopback."""

    def __init__(self, command):
        self.port = free_port()
        # Without the last setting, a refresh resets the port that the application registers to -1.
        self.command = [*map(str, command), "--server.address=127.0.0.1",
                        f"--server.port={self.port}",
                        f"--spring.cloud.nacos.discovery.port={self.port}"]

    def __enter__(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-client-"))
        with open(self.directory / "log", "wb") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *self.command],
                                            cwd=self.directory, stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    def ask(self, method, target, body=None):
        client = Client(self.port)
        try:
            return client.request(method, target, body, {"Content-Type": "application/json"})
        finally:
            client.close()

    def get(self, target):
        """The body of a 200 answer."""
        answer = self.ask("GET", target)
        return answer.body.decode() if answer.status == 200 else None


class Callee(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"called")

    def log_message(self, *_):
        pass


class SpringWalk(Walk):
    def launch(self):
        config = self.named("app.yaml")
        self.publish(config, GREETING.format("hello"))
        self.application = self.start(Application([
            *self.command, f"--spring.application.name={self.named('shop')}",
            f"--spring.cloud.nacos.server-addr={self.cluster.endpoints()}",
            "--spring.cloud.nacos.discovery.ip=127.0.0.1",
            f"--spring.config.import=nacos:{config},optional:nacos:{self.named('missing.yaml')}",
            "--spring.cloud.nacos.discovery.health-indicator.enabled=true",
            "--spring.nacos.config.health-indicator.enabled=true",
            "--management.endpoints.web.exposure.include=health,serviceregistry",
            "--management.endpoint.health.show-details=always"]))
        self.kept = (self.named("shop"), [self.application.port])

    @step("starts with a value from a configuration, and is registered on every node")
    def starts(self):
        wait_until(lambda: self.application.get("/greeting") == "hello", "it greets", START_S)
        wait_until(self.is_somewhere, "it registers when it has started")
        self.shown(*self.kept)
        host, = self.listed(self.first, self.kept[0])
        same(host["metadata"]["preserved.register.source"], "SPRING_CLOUD")

    @step("knows services and their instances, and calls one")
    def calls(self):
        service = self.named("callee")
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Callee) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.register(service, server.server_port)
            within(1, lambda: json.loads(self.application.get(f"/instances/{service}"))
                   == [server.server_port], "knows the instance")
            assert {service, self.kept[0]} <= set(json.loads(self.application.get("/services")))
            # Its load balancer caches instances for 35 s.
            same(self.application.get(f"/call/{service}"), "called")
            server.shutdown()

    @step("has the new value of a configuration after 2 s")
    def refreshes(self):
        self.greets("bye", 2)

    def greets(self, what, seconds):
        self.publish(self.named("app.yaml"), GREETING.format(what))
        within(seconds, lambda: self.application.get("/greeting") == what, f"greets with {what}")

    @step("is taken out of service, and back")
    def is_switched(self):
        for status, expected in (("DOWN", False), ("UP", True)):
            body = json.dumps({"status": status})
            same(self.application.ask("POST", "/actuator/serviceregistry", body).status, 200)
            within(1, lambda e=expected: self.is_somewhere() == e, f"is {status}")

    @step("reports discovery and configuration as healthy")
    def is_well(self):
        shown = json.loads(self.application.get("/actuator/health"))["components"]
        same([shown[name]["status"] for name in ("nacosDiscovery", "nacosConfig")], ["UP", "UP"])

    def check_while_down(self, change):
        service, port = self.named("changing"), 8000 + change
        self.register(service, port)
        # The client fails a call that is in flight when it abandons its connection.
        within(5, lambda: port in json.loads(self.application.get(f"/instances/{service}") or "[]"),
               f"knows {port}")
        self.greets(f"hello {change}", 5)

    end_claim = "stopped: deregistered at once"

    def end(self):
        self.application.process.terminate()
        self.shown(self.kept[0], [])
