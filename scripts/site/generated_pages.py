#!/usr/bin/env python3
"""generated_pages: the manual's pages that are made from the code. Needs only the standard library.

A page NAME.md under docs/ is generated if the template NAME.md.in is in its place. Each line
`<!-- generated: PART ARGUMENT… -->` of a template is replaced by that part of PARTS. The commands
and the settings come from a built troupectl, and are left out without one. All other parts are
read from the sources.

generated_pages.py FOLDER [TROUPECTL] writes the pages to FOLDER/docs.
"""

import functools
import os
import pathlib
import re
import subprocess
import sys
import typing
from collections.abc import Callable, Iterable, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
MARKER = re.compile(r"^<!-- generated: (.+) -->\n", re.M)


def source(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def table(head: str, rows: Iterable[Iterable[object]]) -> str:
    """`head` has the titles of the columns, separated by bars."""
    lines = (" | ".join(map(str, row)) for row in rows)
    rule = "|---" * (head.count("|") + 1)
    return f"| {head} |\n{rule}|\n" + "".join(f"| {line} |\n" for line in lines)


def first_match(patterns: dict[str, str], name: str) -> str:
    """The first key whose pattern matches the start of the name."""
    for key, pattern in patterns.items():
        if re.match(pattern, name):
            return key
    raise ValueError(f"{name} matches no pattern of {', '.join(patterns)} in {__file__}")


# ---- errors and findings --------------------------------------------------------------------

ABOVE = r"(?P<above>(?: */// .*\n)*)"
ENUMERATOR = re.compile(
    rf"^{ABOVE} *(?P<name>\w+)(?: = (?P<number>\d+))?,(?: *///< (?P<beside>.*))?$", re.M)
FINDING = re.compile(rf'^{ABOVE} *{{"(?P<name>\w+)", "(?P<topic>[^"]+)"'
                     r"(?:, severity::(?P<severity>\w+))?(?P<notice>, true)?},$", re.M)


class Enumerator(typing.NamedTuple):
    name: str
    number: str | None
    meaning: str


def sentence(name: str, comment: str) -> str:
    text = " ".join(comment.replace("///", "").split())
    if not text:
        raise ValueError(f"{name} needs a /// comment for the manual")
    return text[0].upper() + text[1:].removesuffix(".") + "."


def between(text: str, begin: str, end: str) -> str:
    return text[text.index(begin):].partition(end)[0]


def enumerators(path: str, enum: str) -> list[Enumerator]:
    """Without the one that has the explicit value 0, which stands for none."""
    body = between(source(path), f"enum class {enum} ", "\n};")
    return [Enumerator(found["name"], found["number"],
                       sentence(found["name"], found["above"] or found["beside"] or ""))
            for found in ENUMERATOR.finditer(body) if found["number"] != "0"]


def enum_table(path: str, enum: str) -> str:
    return table("name | meaning", ((f"`{e.name}`", e.meaning) for e in enumerators(path, enum)))


def error_codes() -> str:
    switch = between(source("http/wire/error_answer.cpp"), "unsigned status_of(", "\n}")
    statuses = dict(re.findall(r"case error_code::(\w+):(?=[^;]*return (\d+);)", switch))
    return table("code | wire | HTTP | meaning and remedy",
                 ((f"`{e.name}`", e.number, statuses[e.name], e.meaning)
                  for e in enumerators("troupe/error.hpp", "error_code")))


def error_reasons() -> str:
    return table("reason | wire | meaning",
                 ((f"`{e.name}`", e.number, e.meaning)
                  for e in enumerators("troupe/error.hpp", "error_reason")))


def findings() -> str:
    problems = {e.name: e.meaning for e in enumerators("troupe/status.hpp", "problem_kind")}
    rows: dict[str, list[tuple[str, str, str]]] = {"critical": [], "unknown": [], "warning": []}
    for found in FINDING.finditer(source("cluster/health/finding.hpp")):
        name, topic, severity = found["name"], found["topic"], found["severity"] or "warning"
        rows[severity].append((f"`{name}`" if name == topic else f"`{name}` (`{topic}`)",
                               f"{severity}, notice" if found["notice"] else severity,
                               sentence(name, found["above"] or problems.get(name, ""))))
    return table("type (topic) | severity | meaning", sum(rows.values(), []))


# ---- routes ---------------------------------------------------------------------------------

ROUTE = r"(GET|PUT|POST|DELETE) (/\S+)"
# One line for each route, and then Markdown. Its links start at the root of the repository.
DESCRIPTION = re.compile(rf"^(?P<routes>(?: */// {ROUTE}\n)+)(?P<text>(?: *///.*\n)*)", re.M)
ROUTE_HEADING = re.compile(rf"^### `{ROUTE}`$", re.M)
ROUTES_PAGE = ROOT / "docs/specification/administration.md"
# A description belongs to the first section whose pattern matches its first route.
ROUTE_SECTIONS = {
    "overview": ".*/overview$",
    "outage": ".*/outage$",
    "activity": ".*/activity$",
    "state": ".*/(health|can-stop|modules|level|settings|conflicts)$",
    "rescue": ".*/rescue",
    "resharding": ".*/resharding$",
    "erasure": ".*/erasure$",
    "backup": ".*/(backup|restore|shard-counts)",
    "membership": ".*/members",
    "placement": r"\w+ /admin/v1/placement|.*/(drain|move)$",
    "nodes": ".*/nodes/",
    "apps": ".*/apps",
    "groups": ".*/(groups|kinds|calls)",
    "accounts": ".*/(sign-in|tokens)$",
    "nacos": ".*/(import|naming)/",
}


@functools.cache
def route_sources() -> dict[str, str]:
    """The text of each source that adds routes, by its path."""
    paths = sorted(path.relative_to(ROOT).as_posix() for folder in ("http", "nacos/http")
                   for path in (ROOT / folder).rglob("*.?pp"))
    return {path: text for path in paths if "routes.add(" in (text := source(path))}


def link_from_routes_page(link: re.Match[str]) -> str:
    return f"]({os.path.relpath(ROOT / link[1], ROUTES_PAGE.parent)}"


def routes(section: str) -> str:
    parts = []
    for found in DESCRIPTION.finditer("".join(route_sources().values())):
        names = [" ".join(route) for route in re.findall(ROUTE, found["routes"])]
        text = re.sub(r"(?m)^ */// ?", "", found["text"]).strip()
        if not text:
            raise ValueError(f"{names[0]} needs a description of its parameters and response")
        if first_match(ROUTE_SECTIONS, names[0]) == section:
            parts += [f"### `{name}`\n" for name in names]
            parts.append(re.sub(r"\]\((docs/[^#)]+)", link_from_routes_page, text) + "\n")
    return "\n".join(parts)


def described_routes() -> list[tuple[str, str]]:
    """The method and the path of each route of the administration API, in the page's order."""
    return ROUTE_HEADING.findall(read(ROUTES_PAGE))


# ---- metrics --------------------------------------------------------------------------------

# tests/process/metrics_page_test.py compares the result of these rules with what nodes serve.
METRIC_SOURCES = ("http/**/*metrics*.cpp", "nacos/**/*metrics*.cpp",
                  "http/health/health_extension.cpp")
# A name, and the adjacent literals of its help text.
METRIC = re.compile(r'"((?:troupe|process|nacos)_\w*[a-z])"(?:,|;\s*f\.help =)((?:\s*"[^"]*")+)')
HISTOGRAMS = {"troupe_request_seconds", "troupe_write_stage_seconds"}
# In both tables, the first pattern that matches the start of a metric's name counts.
METRIC_TABLES = {
    "health": "troupe_health_findings",
    "groups": "troupe_(group|kind)_",
    "node": "process_|troupe_(build|time|backup|disk|leaderships|certificate|http|client)_",
    "placement": "troupe_(directory|placement)_",
    "requests": "troupe_request",
    "queues": "troupe_queue_",
    "stages": "troupe_write_stage_",
    "workers": "troupe_app_((longest_|type_)?worker|(waiting|retrying)_actors|longest_retry"
               "|running_turns|turn)",
    "apps": "troupe_app_",
    "nacos": "nacos_|troupe_(grpc|health|push|ephemeral|clock)",
}
METRIC_LABELS = {
    "kind severity": "troupe_health_findings",
    "group kind": "troupe_group_problem",
    "group": "troupe_group_",
    "kind limit": "troupe_kind_quota_(use|rejected)",
    "kind": "troupe_kind_",
    "version commit": "troupe_build_info",
    "mode": "troupe_placement_mode",
    "node state": "troupe_placement_node_state",
    "node zone": "troupe_placement_node_shards",
    "reason": "troupe_placement_moves",
    "fault": "troupe_placement_faulty_groups",
    "protocol route outcome": "troupe_requests_total",
    "protocol route": "troupe_request_seconds",
    "queue": "troupe_queue_",
    "stage": "troupe_write_stage_",
    "app queue": "troupe_app_queue_",
    "app reason": "troupe_app_(paused_actors|longest_pause)",
    "app effect": "troupe_app_overdue_attempts",
    "app phase version": "troupe_app_runs$",
    "app type phase": "troupe_app_runs_ended",
    "app type handler outcome": "troupe_app_handler_runs",
    "app effect outcome": "troupe_app_effect_attempts",
    "app type": "troupe_app_((longest_)?worker_|type_)",
    "app": "troupe_app_",
    "module name": "nacos_monitor",
    "node run": "troupe_ephemeral_",
    "": "",
}


class Metric(typing.NamedTuple):
    name: str
    type: str
    labels: list[str]
    help: str


@functools.cache
def all_metrics() -> list[Metric]:
    code = "".join(path.read_text(encoding="utf-8")
                   for pattern in METRIC_SOURCES for path in sorted(ROOT.glob(pattern)))
    return [Metric(name, "histogram" if name in HISTOGRAMS else
                   "counter" if name.endswith("_total") else "gauge",
                   first_match(METRIC_LABELS, name).split(),
                   "".join(re.findall(r'"([^"]*)"', literals)).removesuffix("."))
            for name, literals in METRIC.findall(code)]


def metrics(name: str) -> str:
    return table("metric | type | labels | description",
                 ((f"`{m.name}`", m.type, ", ".join(f"`{label}`" for label in m.labels), m.help)
                  for m in all_metrics() if first_match(METRIC_TABLES, m.name) == name))


# ---- commands and settings ------------------------------------------------------------------


class Command(typing.NamedTuple):
    name: str
    usage: str
    description: str
    arguments: list[tuple[str, str]]  # form and meaning


@functools.cache
def man_page(troupectl: str, program: str) -> dict[str, str]:
    """The text of each section, by its title."""
    roff = subprocess.run([troupectl, "man", program], stdout=subprocess.PIPE, encoding="utf-8",
                          check=True).stdout
    sections = (section.partition("\n") for section in roff.split("\n.SH ")[1:])
    return {title: "\n" + text for title, _, text in sections}


def unescaped(roff: str) -> str:
    return re.sub(r"\\f[IR]|\\&", "", roff).replace("\\-", "-").replace("\\e", "\\")


def plain(roff: str) -> str:
    return " ".join(unescaped(roff).split())


def markdown(roff: str) -> str:
    return re.sub(r"[*|]", r"\\\g<0>", plain(roff)).replace("<", "&lt;")


def options_in(roff: str) -> list[tuple[str, str]]:
    items = (item.partition("\n") for item in roff.split("\n.TP\n.B ")[1:])
    return [(plain(form).replace("|", "\\|"), markdown(meaning)) for form, _, meaning in items]


def all_commands(troupectl: str) -> Iterator[Command]:
    for roff in man_page(troupectl, "troupectl")["COMMANDS"].split("\n.SS ")[1:]:
        usage, _, description = roff.partition("\n.TP\n")[0].partition("\n")
        yield Command(re.sub(r" [A-Z\[].*", "", plain(usage)),
                      plain(usage).replace(" [OPTIONS]", ""), markdown(description),
                      options_in(roff))


def argument_table(family: list[Command]) -> str:
    """Each argument once. A row names its commands, unless their usage lines make that clear."""
    users: dict[tuple[str, str], list[str]] = {}
    for command in family:
        for argument in command.arguments:
            users.setdefault(argument, []).append(command.name.split()[-1])
    forms = [form for form, _ in users]
    rows = []
    for form, meaning in sorted(users, key=lambda each: (each[0][0] == "-", forms.index(each[0]))):
        names = users[form, meaning]
        is_clear = len(names) == len(family) or (form[0] != "-" and forms.count(form) == 1)
        rows.append((f"`{form}`" if is_clear else f"`{form}` ({', '.join(names)})", meaning))
    return "\n" + table("argument | meaning", rows) if rows else ""


def notes_on(troupectl: str, family: str) -> Iterator[str]:
    """The text at the end of each command's help."""
    for roff in man_page(troupectl, "troupectl")["NOTES"].split("\n.SS ")[1:]:
        name, _, note = unescaped(roff).partition("\n")
        if name.split()[0] == family:
            yield f"\nNotes on `{name}`:\n\n```text\n{note.strip()}\n```\n"


def commands(troupectl: str | None, *linked: str) -> str:
    """`linked` names the sections that other pages link to, so that they exist without a build."""
    if not troupectl:
        return "\n".join(f"## {name}\n" for name in linked)
    families: dict[str, list[Command]] = {}
    for command in all_commands(troupectl):
        families.setdefault(command.name.split()[0], []).append(command)
    if unknown := set(linked) - set(families):
        raise ValueError(f"troupectl has no command {', '.join(sorted(unknown))}")
    sections = []
    for name, family in families.items():
        bullet = "- " if len(family) > 1 else ""
        lines = "".join(f"{bullet}`{each.usage}`: {each.description}\n" for each in family)
        notes = "".join(notes_on(troupectl, name))
        sections.append(f"## {name}\n\n{lines}{argument_table(family)}{notes}")
    return "\n".join(sections)


def settings(troupectl: str | None) -> str:
    sections = []
    for title, roff in man_page(troupectl, "trouped").items() if troupectl else ():
        rows = [(f"`{form}`", f"`TROUPE_{form.split()[0][2:].upper().replace('-', '_')}`", meaning)
                for form, meaning in options_in(roff)]
        if rows:
            heading = title if title == "TLS" else title.capitalize()
            sections.append(f"## {heading}\n\n{table('flag | variable | meaning', rows)}")
    return "\n".join(sections)


# ---- pages ----------------------------------------------------------------------------------

PARTS: dict[str, Callable[..., str]] = {
    "enum": enum_table, "error_codes": error_codes, "error_reasons": error_reasons,
    "findings": findings, "routes": routes, "metrics": metrics, "commands": commands,
    "settings": settings}
NEED_TROUPECTL = {"commands", "settings"}


def template_of(page: pathlib.Path) -> pathlib.Path:
    return page.parent / f"{page.name}.in"


def is_generated(page: pathlib.Path) -> bool:
    return page.suffix == ".md" and template_of(page).is_file()


def exists(path: pathlib.Path) -> bool:
    return path.exists() or is_generated(path)


def glob(root: pathlib.Path, pattern: str) -> list[pathlib.Path]:
    """The pages that match a pattern such as "docs/*.md", including the generated ones."""
    generated = (template.with_suffix("") for template in root.glob(f"{pattern}.in"))
    return sorted({*root.glob(pattern), *generated})


def read(page: pathlib.Path, troupectl: str | None = None) -> str:
    """The text of any page, whether it is generated or not."""
    if not is_generated(page):
        return page.read_text(encoding="utf-8")

    def part(marker: re.Match[str]) -> str:
        name, *arguments = marker[1].split()
        make = PARTS[name]
        return make(troupectl, *arguments) if name in NEED_TROUPECTL else make(*arguments)

    return MARKER.sub(part, template_of(page).read_text(encoding="utf-8"))


def main(folder: str, troupectl: str | None = None) -> None:
    for page in filter(is_generated, glob(ROOT, "docs/*/*.md")):
        copy = folder / page.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(read(page, troupectl), encoding="utf-8")
        copy.chmod(0o644)  # whatever the installer's umask is


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
