#!/usr/bin/env python3
"""A declaration that would lose data gets one compiler warning, and a correct one gets none.

compile_warnings_test.py COMPILER compiles declarations.hpp. Troupe's headers are system headers in
it, as they are once installed: compilers hide most warnings that come from those.
"""

import pathlib
import re
import subprocess
import sys

SAMPLES = pathlib.Path(__file__).resolve().with_name("declarations.hpp")
ROOT = SAMPLES.parents[3]


def main() -> int:
    compiled = subprocess.run(
        [sys.argv[1], "-std=c++23", "-isystem", str(ROOT), "-Wall", "-Wextra", "-Wpedantic",
         "-Wshadow", "-fdiagnostics-color=never", "-fsyntax-only", "-x", "c++", "-"],
        input=f'#include "{SAMPLES}"', text=True, capture_output=True, check=False)
    if compiled.returncode != 0:
        print(compiled.stderr)
        return 1
    names = {}  # by line
    expected = {}
    name = warning = None
    for number, line in enumerate(SAMPLES.read_text().splitlines(), 1):
        if not line or line.startswith("//"):
            warning = line.partition("// Warning: ")[2]
        elif line.startswith(("struct ", "class ")):
            name = line.split()[1]
            if warning:
                expected[name] = warning
        names[number] = name
    problems = []
    for number, text in re.findall(r":(\d+):\d+: warning: (.*)", compiled.stderr):
        # GCC names the struct, and Clang its line.
        named = re.search(r"About = \{[\w:]*::(\w+)", text)
        name = named[1] if named else names.get(int(number))
        start = expected.pop(name, None)
        if start is None or f"troupe: {start}" not in text:
            problems.append(f"unexpected, at line {number}: {text}")
    problems += [f"{name} has no warning: {start}" for name, start in expected.items()]
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
