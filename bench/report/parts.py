"""parts: the commands that bench/all runs, and their results in one common form.

Figures map "SERIES, UNIT" to one value per round, as in the output of bench/actors.
"""

from typing import Any

from comparison import databases, dbos, figures, peer_programs, restate
from report import neighbour_table, peer_table

Figures = dict[str, list[float]]
NACOS_ROWS = "memory,query,read,ephemeral,persistent,publish,publish_single,read_single"
GROUP_ROWS = ("random_16x4096", "random_256x4096", "random_1000x4096")
SAMPLE_UNITS = {"rate": "per second", "p50_ms": "p50 ms", "p99_ms": "p99 ms",
                "cpu_us": "server CPU us each", "mib": "MiB", "failures": "failures"}
PEER_VERSIONS = {
    "Restate": restate.PACKAGES[0].rpartition("@")[2],
    "DBOS": dbos.SDK.rpartition("=")[2],
    "Valkey": databases.PACKAGES[0].partition("=")[2],
    "PostgreSQL": databases.PACKAGES[1].partition("=")[2],
    "dragonboat": f"v4 ({peer_programs.DRAGONBOAT[-12:-5]})",
    "Aeron Cluster": peer_programs.AERON,
    "SOFAJRaft": peer_programs.JRAFT,
    "etcd": peer_programs.ETCD[1:],
    "r-nacos": peer_programs.RNACOS}


def commands(is_quick: bool) -> dict[str, list[str]]:
    """The programs of bench/ with their arguments, by the name of the part."""
    def times(rounds: int, seconds: int, when_quick: str = "") -> str:
        return f"--rounds 1 --seconds 1 {when_quick}" if is_quick else (
            f"--rounds {rounds} --seconds {seconds}")

    few, cold = "--actors 1000", "--warmup 0.3"
    lines = {
        # A round of these two must last until the first content check; see bench/peers.
        "raft": f"peers --brief --rows group,group_single {times(5, 5, cold)}",
        "random_groups": f"peers --brief --rows {','.join(GROUP_ROWS)} {times(5, 5, cold)}",
        "kv": f"peers --brief --rows kv {times(3, 3, cold)}",
        "failover": "failover --etcd --rounds " + ("1 --seconds 4" if is_quick else "5"),
        "idle": "lost_node " + ("--groups 1000 --seconds 1" if is_quick else "--seconds 5"),
        "recovery": "targets recovery --groups 1000 --placement with --rounds "
                    + ("1" if is_quick else "3"),
        "channels": "channels messages shards calls --rounds " + ("1" if is_quick else "5"),
        "tenant_apps": "channels idle growth --rounds 1" + (" --tenants 500" if is_quick else ""),
        "interfaces": "interfaces --rounds " + ("1" if is_quick else "5"),
        "neighbour": f"neighbour {times(3, 5)}",
        "overview": f"targets overview {times(5, 2)}",
        "batches": f"actors batches {times(5, 2, few)}",
        "keyed": f"actors keyed {times(3, 3, few)}",
        "costs": f"actors costs {times(3, 5)}",
        "million": f"actors million {times(1, 5, '--actors 2000')}",
        "restate": f"actors restate {times(3, 2, '--actors 256')}",
        "workers": f"workers counter --no-peers {times(3, 2)}",
        "runs": f"workers runs {times(3, 3)}",
        "cloud": f"targets cloud {times(3, 2)}",
        "waits": f"targets waits {times(3, 2)}",
        "shards": f"actors shards --rows calls,calls-256,messages,chain,chains {times(3, 2, few)}",
        "related": f"actors shards --rows related-chains {times(3, 2, few)}",
        "nacos": f"peers --rows {NACOS_ROWS} {times(5, 2, cold)}"}
    return {name: line.split() for name, line in lines.items()}


def figures_of(program: str, output: Any) -> Figures:
    if program == "peers":
        return {f"{name}, {side}, {unit}": values
                for name, row in output.items() for side in row["samples"]
                for key, unit in SAMPLE_UNITS.items()
                if (values := peer_table.values_of(row, side, key))}
    if program == "failover":
        return {f"{system}, gap ms": [one["longest_gap_ms"] for one in output[key]["rounds"]]
                for system, key in (("Troupe", "killed"), ("etcd", "etcd_killed"))}
    if program == "lost_node":
        return {f"{groups} groups, {name}": [value] for groups, run in output["runs"].items()
                for name, value in run.items() if value is not None}
    if program == "actors":
        return dict(output)
    (of_only_part,) = output.values()
    return dict(of_only_part)


def read(program: str, output: Any) -> tuple[Figures, str]:
    """Returns the figures in a program's JSON output, and a text that shows all of them."""
    found = figures.Figures()
    for name, values in figures_of(program, output).items():
        for value in values:
            found.add(name, round(value, 3))
    if program == "neighbour":
        return found.rounds, neighbour_table.as_text(found.rounds)
    return found.rounds, peer_table.as_text(output) if program == "peers" else found.as_text()
