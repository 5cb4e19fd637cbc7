#!/usr/bin/env python3
"""Each mistake in an actor gives one compile error, and that error says what to change.

compile_errors_test.py COMPILER compiles all the mistakes at once, which takes about 3 s. It also
checks that <troupe/actor.hpp> includes no large library.
"""

import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
PRELUDE = """
#include <troupe/actor.hpp>
#include <unordered_map>
#define ACTOR(...) struct a { __VA_ARGS__ }; auto made = troupe::app("x").actors<a>();
#define MESSAGE struct m { TROUPE_FIELDS(m) };
#define HANDLER void on(troupe::context&, m) {}
"""
MANY = ", ".join(f"n{i}" for i in range(100))
# The start of the expected error, and the mistake.
MISTAKES = {
    "add a public handler on(":
        "MESSAGE ACTOR(TROUPE_FIELDS(a) using api = troupe::list<m>;)",
    "add TROUPE_FIELDS(type, fields...) to this message":
        "struct m {}; ACTOR(TROUPE_FIELDS(a) using api = troupe::list<m>; HANDLER)",
    "add TROUPE_FIELDS(type, fields...) to this actor":
        "ACTOR()",
    "add TROUPE_FIELDS(type, fields...) to this struct, or change the type":
        "ACTOR(int n; std::vector<long double> f; TROUPE_FIELDS(a, n, f))",
    "wrap the inner std::optional":
        "ACTOR(std::optional<std::optional<int>> f; TROUPE_FIELDS(a) TROUPE_RETIRED_FIELDS(f))",
    "wrap the variant's alternatives":
        'ACTOR(std::variant<std::vector<int>, std::array<int, 2>> f;'
        'TROUPE_NAMED_FIELDS(a, "a", "g", f))',
    "list each value of e only once":
        "enum e { x, y = x }; TROUPE_ENUM(e, x, y)",
    "move TROUPE_ENUM into the namespace of n::e":
        "namespace n { enum class e { x }; } TROUPE_ENUM(n::e, x)",
    "replace the unordered container":
        "ACTOR(std::unordered_map<std::string, int> f; TROUPE_FIELDS(a, f))",
    "replace std::vector<bool>":
        f"ACTOR(int {MANY}; std::vector<bool> f; TROUPE_FIELDS(a, {MANY}, f))",
    "list each field and each field name only once":
        'struct a { int f, g; TROUPE_NAMED_FIELDS(a, "a", "f", f, "f", g) };',
    "replace m with the name of the enclosing struct":
        "MESSAGE struct a { TROUPE_FIELDS(m) };",
    "two structs of this app have the same name":
        'struct m { TROUPE_NAMED_FIELDS(m, "a") };'
        "ACTOR(TROUPE_FIELDS(a) using api = troupe::list<m>; HANDLER)",
    "index at most four fields":
        "struct a { int f, g, h, i, j; TROUPE_INDEXED_FIELDS(f, g, h, i, j) };",
    "index only a string":
        "struct a { std::vector<int> f; TROUPE_INDEXED_FIELDS(f) };",
    "list each indexed field only once":
        "struct a { int f; TROUPE_INDEXED_FIELDS(f, f) };",
    "give TROUPE_EXPIRE_AFTER a positive duration":
        "struct a { TROUPE_EXPIRE_AFTER(std::chrono::hours(0)) };",
    "declare migrate as":
        "ACTOR(TROUPE_FIELDS(a) void migrate(int) {})",
    "give the effect handler the parameters":
        'MESSAGE auto made = troupe::app("x").effect<m>([](m) {});',
    "add this message to the receiver's":
        'MESSAGE ACTOR(TROUPE_FIELDS(a)) void f(troupe::context& c) { c.send<a>("k", m{}); }',
    "add this message to the actor's `api` list":
        "MESSAGE ACTOR(TROUPE_FIELDS(a) using internal = troupe::list<m>; HANDLER)"
        "auto f(troupe::ref<a> r) { return r.call(m{}); }",
}
# Each of these structs has a member that it does not list.
INCOMPLETE = [
    "int m = 0, n = 0; TROUPE_FIELDS(a, m)",
    "std::string s; TROUPE_FIELDS(a)",
    "std::int64_t l = 0; bool m = false, in_padding = false; TROUPE_FIELDS(a, l, m)",
    "std::optional<std::string> m; std::optional<int> n; TROUPE_FIELDS(a, m)",
    "int m = 0; std::array<float, 2> n{}; TROUPE_FIELDS(a, m)",
    "a() {} int m = 0; std::string n; TROUPE_FIELDS(a, m)",
    "TROUPE_FIELDS(a, m) private: int m = 0, n = 0;",
]
MISTAKES["a member of this struct or of a base is not stored"] = (
    "".join(f"namespace n{i} {{ ACTOR({members}) }}" for i, members in enumerate(INCOMPLETE))
    + "struct base { int m = 0, n = 0; }; struct row : base { TROUPE_FIELDS(row, m) };"
    'void f(troupe::context& c) { c.table<row>("rows").put("", {}); }')
# Each of the two structs with the same name is reported.
ERROR_COUNTS = {"two structs of this app have the same name": 2,
                "a member of this struct or of a base is not stored": len(INCOMPLETE) + 1}
FIELD_MISTAKES = 5


def run(compiler, source, *flags):
    command = [compiler, "-std=c++23", f"-I{ROOT}", "-fdiagnostics-color=never", *flags]
    return subprocess.run([*command, "-x", "c++", "-"], input=source, text=True,
                          capture_output=True, check=False)


def main() -> int:
    compiler = sys.argv[1]
    source = PRELUDE + "".join(f"namespace mistake_{i} {{ {code} }}\n"
                               for i, code in enumerate(MISTAKES.values()))
    no_limit = ["-ferror-limit=0"] if "clang" in compiler else []
    output = run(compiler, source, "-fsyntax-only", *no_limit).stderr
    errors = re.findall(r"error: (.*)", output.replace("\\'", "'"))
    problems = [f"an error does not say what to change: {error}" for error in errors
                if not any(f"troupe: {start}" in error for start in MISTAKES)]
    for start in MISTAKES:
        count = sum(f"troupe: {start}" in error for error in errors)
        if count != ERROR_COUNTS.get(start, 1):
            problems.append(f"{count} errors start with: {start}")
    if sum("(field 'f')" in error for error in errors) != FIELD_MISTAKES:
        problems.append("an error about the type of a field does not name the field")

    headers = run(compiler, PRELUDE, "-M").stdout.split()
    if not any(header.endswith("troupe/actor.hpp") for header in headers):
        problems.append("the compiler did not list the included headers")
    problems += [f"<troupe/actor.hpp> includes {header}" for header in headers
                 if re.search(r"/(caf|msgpack|nlohmann|boost|rocksdb|spdlog)[/.]", header)]
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
