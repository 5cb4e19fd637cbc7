"""Reads the steps of a manual page: its `sh` blocks, each with the `text` block that follows it
directly as the expected output. In that output `…` matches any text, and spacing is ignored.

A comment before a block, `<!-- test: on 1 2; varies -->`, says how to run it:

    on N…        on these machines, one after the other, instead of on the workstation
    skip REASON  the block cannot run in a test
    by FILE      that test reads the block from the page, and compiles or runs it
    fails        a command of the block exits with an error
    varies       numbers in the output differ from run to run
    poll         the block only reads, and is repeated until the cluster has converged
    input TEXT   the reader types this line
    file NAME    the reader saves the block, in any language, under this name

Three comments stand alone:

    after PAGE   runs the steps of another page, unless they have run already; `PAGE#ANCHOR` runs
                 only those of that section
    run COMMAND  what the page describes in prose, such as a lost disk; may follow `on`
    scenario NAME
                 the following steps are a test of their own, on new machines. `after` runs only
                 the steps before a page's first scenario

A page with steps in language tabs runs once for each language, as a reader follows it: with the
steps of that language's tabs, and those outside tabs.
"""

import dataclasses
import re
import textwrap

PART = re.compile(r"<!-- test: (?P<options>.*?) -->|^(?P<indent> *)```(?P<language>\w*)\n"
                  r"(?P<body>.*?)^(?P=indent)```$", re.M | re.S)
OPTIONS = {"on", "skip", "by", "fails", "varies", "poll", "input", "file", "after", "run",
           "scenario"}
NUMBER = r"\d+(?:\.\d+)?"
TAB_TITLE = re.compile(r"^\*\*([^*\n]+)\*\*$", re.M)
SECTION_TITLE = re.compile(r"^## (.+)$", re.M)


@dataclasses.dataclass
class Step:
    place: str
    options: dict
    text: str
    tab: str  # empty outside tabs
    output: str | None = None

    def accepts(self, printed):
        if self.output is None:
            return True
        pattern = r".*".join(re.escape(words(part)) for part in self.output.split("…"))
        if "varies" in self.options:
            pattern = re.sub(r"\d+(?:\\\.\d+)?", lambda _: NUMBER, pattern)
        return bool(re.fullmatch(pattern, words(printed)))


def words(text):
    return " ".join(text.split())


def parse_options(text, place):
    text, _, command = f"; {text}".partition("; run ")
    options = dict(option.partition(" ")[::2] for option in text.split("; ")[1:])
    if unknown := set(options) - OPTIONS:
        raise ValueError(f"{place}: unknown options {sorted(unknown)}")
    return options | ({"run": command} if command else {})


def parts(page):
    """Each block and each comment that stands alone, as (match, place, options)."""
    text = page.read_text(encoding="utf-8")
    options = {}
    for part in PART.finditer(text):
        place = f"{page.name}:{text.count(chr(10), 0, part.start()) + 1}"
        if part["options"]:
            options = parse_options(part["options"], place)
            for alone in ("scenario", "after"):
                if alone in options:
                    yield part, place, {alone: options.pop(alone)}
            if "run" not in options:
                continue
        yield part, place, options
        options = {}


def is_step(part, options):
    return part["language"] == "sh" or "file" in options


def is_output(part, step_end):
    """`step_end` is where the last step's block ends, or None."""
    return (part["language"] == "text" and step_end is not None
            and part.string[step_end:part.start()].isspace())


def prose_before(part):
    return PART.sub("", part.string[:part.start()])


def tab_of(part):
    _, begin, rest = prose_before(part).rpartition("<!-- tabs -->")
    return TAB_TITLE.findall(rest)[-1] if begin and "<!-- /tabs -->" not in rest else ""


def anchor_of(part):
    titles = SECTION_TITLE.findall(prose_before(part))
    return titles[-1].lower().replace(" ", "-") if titles else ""


def scenarios(page):
    """Their names. The steps before the first one have the empty name."""
    return ["", *(options["scenario"] for _, _, options in parts(page) if "scenario" in options)]


def steps(page, anchor="", done=None, scenario=""):
    """Those of all tabs."""
    done = set() if done is None else done
    if (page, anchor, scenario) in done:
        return []
    done.add((page, anchor, scenario))
    found, step_end, current = [], None, ""
    for part, place, options in parts(page):
        current = options.get("scenario", current)
        if current != scenario or (anchor and anchor_of(part) != anchor):
            continue
        if "after" in options:
            name, _, section = options["after"].partition("#")
            found += steps(page.parent / name, section, done)
        elif "run" in options:
            found.append(Step(place, options, options["run"], tab_of(part)))
        elif is_step(part, options):
            found.append(Step(place, options, textwrap.dedent(part["body"]), tab_of(part)))
            step_end = part.end()
        elif is_output(part, step_end):
            found[-1].output = textwrap.dedent(part["body"])
    return [step for step in found if not {"skip", "by"} & set(step.options)]


def steps_of_tab(page, tab, scenario=""):
    return [step for step in steps(page, scenario=scenario) if step.tab in ("", tab)]


def tabs(page, scenario=""):
    """The titles of the tabs that have steps, or "" alone if all steps are outside tabs."""
    titles = {step.tab for step in steps(page, scenario=scenario)}
    return sorted(titles - {""} or titles)
