"""parts: the commands that bench/all runs, and their results in one common form.

Figures map "SERIES, UNIT" to one value per round, as in the output of bench/actors.
"""

from typing import Any

from comparison import databases, dbos, figures, peer_programs, peer_rows, restate, temporal
from report import peer_table

Figures = dict[str, list[float]]
NACOS_ROWS = "memory,query,read,ephemeral,persistent,publish,publish_single,read_single"
SAMPLE_UNITS = {"rate": "per second", "p50_ms": "p50 ms", "p99_ms": "p99 ms",
                "cpu_us": "server CPU us each", "mib": "MiB", "failures": "failures"}
PEER_VERSIONS = {
    "Restate": restate.PACKAGES[0].rpartition("@")[2],
    "DBOS": dbos.SDK.rpartition("=")[2],
    "Valkey": databases.PACKAGES[0].partition("=")[2],
    "PostgreSQL": databases.PACKAGES[1].partition("=")[2],
    "Temporal": temporal.SERVER_VERSION,
    "dragonboat": f"v4 ({peer_programs.DRAGONBOAT[-12:-5]})",
    "etcd": peer_programs.ETCD[1:],
    "r-nacos": peer_programs.RNACOS}


def commands(is_quick: bool) -> dict[str, list[str]]:
    """The programs of bench/ with their arguments, by the name of the part."""
    def times(rounds: int, when_quick: str = "", seconds: int = 5) -> str:
        return f"--rounds 1 --seconds 1 {when_quick}" if is_quick else (
            f"--rounds {rounds} --seconds {seconds}")

    few = "--actors 1000"
    lines = {
        **{part: f"targets {part} {times(7, seconds=2)}"
           for part in ("overview", "cloud", "waits")},
        "restate": f"actors restate {times(5, '--actors 256')}",
        "databases": f"actors databases {times(5, few)}",
        "batches": f"actors batches {times(7, few, 2)}",
        "clients": f"workers clients {times(3, seconds=2)}",
        "keyed": f"actors keyed {times(5, few)}",
        "costs": f"actors costs {times(5)}",
        "million": f"actors million {times(1, '--actors 2000')}",
        "workflows": f"workflows peers {times(3)}",
        "workers": f"workers counter {times(3)}",
        "worker_workflows": f"workers workflows {times(3)}",
        "runs": f"workers runs {times(3, seconds=3)}",
        "tables": f"workers tables {times(5, seconds=2)}",
        "shards": f"actors shards --rows calls,calls-256,messages,chain,chains {times(5, few)}",
        "related": f"actors shards --rows related-chains {times(7, few, 2)}",
        **{part: f"peers --brief --rows {','.join(rows)} {times(7, '--warmup 0.3')}"
           for part, rows in (("raft", ("group", "group_single")), ("bare", ("group_bare",)),
                              ("groups", peer_rows.IN_TURN),
                              ("random_groups", peer_rows.AT_RANDOM))},
        "kv": f"peers --rows kv {times(5, '--warmup 0.3')}",
        "failover": "failover --etcd --rounds " + ("1 --seconds 4" if is_quick else "5"),
        "nacos": f"peers --rows {NACOS_ROWS} {times(5, '--warmup 0.3')}"}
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
    return found.rounds, peer_table.as_text(output) if program == "peers" else found.as_text()
