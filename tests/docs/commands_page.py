#!/usr/bin/env python3
"""docs/reference/commands.md shows the commands and options that troupectl has.

commands_page.py TROUPECTL [--write] compares the page with what "TROUPECTL man" prints, and exits
with 1 if they differ; --write updates the page instead.
"""

import difflib
import pathlib
import re
import subprocess
import sys
import typing

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "reference" / "commands.md"
HEAD = """# troupectl commands

<!-- written by tests/docs/commands_page.py -->

Every command with its arguments, as `troupectl COMMAND --help` shows them. Names in parentheses
after an argument are the commands to which its row applies. See
[troupectl](troupectl.md) for the options of all commands, and for the exit codes.
"""


def plain(roff: str) -> str:
    return " ".join(re.sub(r"\\f[IR]|\\&", "", roff).replace("\\-", "-").split())


def escaped(roff: str) -> str:
    return re.sub(r"[*|]", r"\\\g<0>", plain(roff)).replace("<", "&lt;")


class Command(typing.NamedTuple):
    name: str
    usage: str
    description: str
    arguments: list[tuple[str, str]]  # form and meaning


def parse(roff: str) -> Command:
    """One command: its usage line, its description, and a .TP for each argument."""
    head, *items = roff.split("\n.TP\n.B ")
    usage, _, description = head.partition("\n")
    arguments = [(plain(form), escaped(meaning))
                 for form, _, meaning in (item.partition("\n") for item in items)]
    return Command(re.sub(r" [A-Z\[].*", "", plain(usage)), plain(usage).replace(" [OPTIONS]", ""),
                   escaped(description), arguments)


def argument_table(commands: list[Command]) -> str:
    """Each argument once. A row names its commands, unless their usage lines make that clear."""
    users: dict[tuple[str, str], list[str]] = {}
    for command in commands:
        for argument in command.arguments:
            users.setdefault(argument, []).append(command.name.split()[-1])
    forms = [form for form, _ in users]
    rows = ""
    for form, meaning in sorted(users, key=lambda each: (each[0][0] == "-", forms.index(each[0]))):
        names = users[form, meaning]
        is_clear = len(names) == len(commands) or (form[0] != "-" and forms.count(form) == 1)
        scope = "" if is_clear else f" ({', '.join(names)})"
        rows += f"| `{form}`{scope} | {meaning} |\n"
    return rows and f"\n| argument | meaning |\n|---|---|\n{rows}"


def section(family: str, commands: list[Command]) -> str:
    bullet = "- " if len(commands) > 1 else ""
    lines = "".join(f"{bullet}`{each.usage}`: {each.description}\n" for each in commands)
    return f"\n## {family}\n\n{lines}{argument_table(commands)}"


def main(program: str, *more: str) -> int:
    manual = subprocess.run([program, "man"], capture_output=True, text=True, check=True).stdout
    commands = manual.split("\n.SH COMMANDS")[1].split("\n.SH ")[0].split("\n.SS ")[1:]
    families: dict[str, list[Command]] = {}
    for command in map(parse, commands):
        families.setdefault(command.name.split()[0], []).append(command)
    printed = HEAD + "".join(section(*family) for family in families.items())
    if "--write" in more:
        PAGE.write_text(printed, encoding="utf-8")
        return 0
    shown = PAGE.read_text(encoding="utf-8")
    if shown == printed:
        return 0
    sys.stdout.writelines(difflib.unified_diff(
        shown.splitlines(True), printed.splitlines(True), PAGE.name, "troupectl"))
    print("The page and the commands differ. To regenerate the page, run in the project's root:")
    print(f"  python3 tests/docs/commands_page.py {program} --write")
    return 1


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
