"""temporal: Temporal's development server, and the Python SDK that loads it."""

import pathlib

from comparison import clusters, isolation, peer_programs

CLI = "temporalio-cli=1.7.0"  # contains server 1.31.0
SDK = "temporalio==1.39.0"
LOAD = pathlib.Path(__file__).resolve().parent.parent / "temporal" / "chain.py"
RATE_LIMITS = ("frontend.rps", "frontend.namespaceRPS", "history.rps", "matching.rps",
               "history.transferProcessorMaxPollRPS")


def require_program(installation: pathlib.Path, may_install: bool) -> str:
    """Returns the path of `temporal`, which contains the development server."""
    peer_programs.require_conda(installation, ["temporal"], [CLI], may_install)
    return str(installation / "bin" / "temporal")


def require(installation: pathlib.Path, may_install: bool) -> None:
    peer_programs.require_python(installation, SDK, may_install)


class Temporal(clusters.Cluster):
    """One process with its database in memory, and without rate limits."""

    nodes = (1,)  # type: ignore[assignment]

    def __init__(self, program: str, installation: pathlib.Path, directory: pathlib.Path) -> None:
        if not isolation.is_isolated():
            raise SystemExit("Temporal runs only in a network namespace without other interfaces")
        super().__init__(program, directory)
        self.load_command = [installation / "bin" / "python", LOAD, self.peer_address(1)]

    def command(self, node: int) -> list[object]:
        return [self.programs, "server", "start-dev", "--headless", "--log-level", "error",
                "--ip", clusters.LOOPBACK, "--port", self.peer_ports[node],
                "--http-port", self.client_ports[node],
                *(f"--dynamic-config-value={name}=1000000" for name in RATE_LIMITS)]

    def is_ready(self, node: int) -> bool:
        url = f"http://{self.client_address(node)}/api/v1/namespaces/default"
        return clusters.answers(url) is not None
