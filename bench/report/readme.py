"""readme: quotes the comparisons with peers in the READMEs, between two marker lines."""

import pathlib
import statistics

from comparison.peer_rows import AGAINST_NACOS, ROWS
from report import peer_table
from report.markdown import table

BEGIN = "<!-- bench/all writes from here -->\n"
END = "<!-- to here -->\n"
PEERS = ("r-nacos", "Nacos", "etcd", "dragonboat")
CHINESE = {
    "load": "负载",
    "Troupe as a multiple of": "Troupe 相对于对比系统的倍数",
    "idle memory of three nodes": "三个节点的空闲内存",
    "service query, 10 instances": "服务查询，10 个实例",
    "configuration read, 1 KB": "读取配置，1 KB",
    "ephemeral registration": "注册临时实例",
    "persistent registration": "注册持久实例",
    "publish, 1 KB": "发布配置，1 KB",
    "publish, one client per node": "发布配置，每个节点一个客户端",
    "configuration read, one client per node": "读取配置，每个节点一个客户端",
    "service query over HTTP": "通过 HTTP 查询服务",
    "configuration read over HTTP": "通过 HTTP 读取配置",
    "service query, 1% writes": "服务查询，1% 写入",
    "configuration read, 1% writes": "读取配置，1% 写入",
    "4,096 writes in flight": "4,096 个并发写入",
    "key-value puts, 256 clients": "键值写入，256 个客户端",
    "with failures": "有请求失败",
    "one group": "单个 Raft 组",
    "native client": "原生客户端",
}
TRANSLATIONS: dict[str, dict[str, str]] = {"README.md": {}, "README.zh-CN.md": CHINESE}


def quote(rows: peer_table.Rows, translation: dict[str, str]) -> str:
    """Every full-size comparison with a peer, whether Troupe wins or loses it."""
    def say(text: str) -> str:
        return translation.get(text, text)

    rates: dict[str, str] = {}
    ratios: dict[str, list[str]] = {}
    for name, row in ROWS.items():
        measured = rows.get(name, {})
        for one in row.comparisons:
            if one.theirs not in PEERS or not peer_table.is_full_size(measured, one):
                continue
            load = say(row.title.removesuffix(AGAINST_NACOS))
            load += "" if one.ours == "Troupe" else f" ({say(one.ours)})"
            ours = statistics.median(peer_table.values_of(measured, one.ours, one.figure))
            ratio = statistics.median(peer_table.results_of(measured, one))
            rates.setdefault(load, f"{ours:,.0f}" + (" MiB" if one.figure == "mib" else "/s"))
            failed = any(peer_table.has_failed(measured, side) for side in (one.ours, one.theirs))
            note = f" ({say('with failures')})" if failed else ""
            ratios.setdefault(load, []).append(f"{ratio:.2f} × {one.theirs}{note}")
    if not ratios:
        return ""
    return "\n" + table((say("load"), "Troupe", say("Troupe as a multiple of")),
                        [(load, rates[load], ", ".join(found))
                         for load, found in ratios.items()]) + "\n\n"


def update(root: pathlib.Path, rows: peer_table.Rows) -> None:
    for name, translation in TRANSLATIONS.items():
        before, _, rest = (root / name).read_text(encoding="utf-8").partition(BEGIN)
        after = rest[rest.index(END):]
        (root / name).write_text(before + BEGIN + quote(rows, translation) + after,
                                 encoding="utf-8")
