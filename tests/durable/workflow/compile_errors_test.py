#!/usr/bin/env python3
"""Each mistake in a workflow gives one compile error, and that error says what to change.

compile_errors_test.py COMPILER compiles all the mistakes at once, which takes about 3 s.
"""

import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
PRELUDE = """
#include <troupe/workflow.hpp>
#define TYPE(...) struct in { TROUPE_FIELDS(in) }; struct f { __VA_ARGS__ };
#define FLOW(...) TYPE(__VA_ARGS__) auto made = troupe::app("x").workflows<f>();
#define RUN TROUPE_FIELDS(f) static void run(troupe::workflow&, const in&) {}
#define OTHER struct s { TROUPE_FIELDS(s) };
"""
# The start of the expected error, and the mistake.
MISTAKES = {
    "add TROUPE_FIELDS(type) to this workflow":
        "FLOW(static void run(troupe::workflow&, in) {})",
    "give the workflow one public function":
        "FLOW(TROUPE_FIELDS(f) void run(troupe::workflow&, in) {})",
    "move the workflow's members":
        "FLOW(RUN int count = 0;)",
    "make the workflow's input a struct":
        "FLOW(TROUPE_FIELDS(f) static void run(troupe::workflow&, int) {})",
    "declare the signals as":
        "OTHER FLOW(RUN using signals = s;)",
    "add TROUPE_FIELDS(type, fields...) to this signal":
        "struct s {}; FLOW(RUN using signals = troupe::list<s>;)",
    "give this signal a struct of its own":
        "FLOW(RUN using signals = troupe::list<in>;)",
    "rename this signal":
        "struct cancel { TROUPE_FIELDS(cancel) }; FLOW(RUN using signals = troupe::list<cancel>;)",
    "add a workflow with workflows<...>()":
        'TYPE(RUN) auto made = troupe::app("x").actors<f>();',
    "add this struct to the workflow's `signals`":
        "OTHER TYPE(RUN) auto g(troupe::ref<f> r) { return r.signal(s{}); }",
    "add this message to the receiver's":
        'OTHER TYPE(RUN) void g(troupe::workflow& w) { w.send<f>("k", s{}); }',
    "pass the input that the child's run() takes":
        'OTHER TYPE(RUN) void g(troupe::workflow& w) { w.child<f>("k", s{}).get(); }',
}
DISCARDED_STEPS = """TYPE(RUN) void g(troupe::workflow& w) {
  w.effect(in{}); w.call<f>("k", in{}); w.child<f>("k", in{});
}"""


def main() -> int:
    compiler = sys.argv[1]
    source = PRELUDE + "".join(f"namespace mistake_{i} {{ {code} }}\n"
                               for i, code in enumerate(MISTAKES.values())) + DISCARDED_STEPS
    no_limit = ["-ferror-limit=0"] if "clang" in compiler else []
    command = [compiler, "-std=c++23", f"-I{ROOT}", "-fdiagnostics-color=never", "-fsyntax-only",
               *no_limit, "-x", "c++", "-"]
    output = subprocess.run(command, input=source, text=True, capture_output=True,
                            check=False).stderr
    errors = re.findall(r"error: (.*)", output.replace("\\'", "'"))
    problems = [f"an error does not say what to change: {error}" for error in errors
                if not any(f"troupe: {start}" in error for start in MISTAKES)]
    for start in MISTAKES:
        count = sum(f"troupe: {start}" in error for error in errors)
        if count != 1:
            problems.append(f"{count} errors start with: {start}")
    if len(re.findall(r"warning: ignoring return value", output)) != 3:
        problems.append("a discarded step gets no warning")
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
