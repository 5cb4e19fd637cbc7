#!/usr/bin/env python3
"""Each mistake with troupe/caf.hpp gives one compile error, which says what to change.

compile_errors_test.py COMPILER compiles all the mistakes at once, which takes about 5 s.
"""

import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The start of the expected error, and the mistake.
MISTAKES = {
    "write the signature as caf::replies_to":
        "using a = troupe::processor_actor<caf::result<int>(caf::get_atom)>;",
    "give add_actor a processor_actor<...> and a function":
        'void f(troupe::node& n) { troupe::add_actor<troupe::processor_actor<>>(n, "a", [] {}); }',
    "add CAF_ALLOW_UNSAFE_MESSAGE_TYPE":
        "struct m { int n; };"
        "void f(caf::typed_actor<caf::reacts_to<m>> to) { caf::anon_send(to, m{}); }",
}
# A type may be allowed after the alias, and the signatures of the alias can be deduced.
VALID = """
struct late { int n; };
using with_late = troupe::processor_actor<caf::reacts_to<late>>;
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(late)
template <class... Own>
void send(troupe::processor_actor<Own...> to) { caf::anon_send(to, late{}); }
void use(with_late to) { send(to); }
"""


def main() -> int:
    source = "#include <troupe/caf.hpp>\n" + VALID + "".join(
        f"namespace mistake_{i} {{ {code} }}\n" for i, code in enumerate(MISTAKES.values()))
    output = subprocess.run([sys.argv[1], "-std=c++23", f"-I{ROOT}", "-fdiagnostics-color=never",
                             "-fsyntax-only", "-x", "c++", "-"], input=source, text=True,
                            capture_output=True, check=False).stderr
    errors = re.findall(r"error: (.*)", output)
    problems = [f"an error does not say what to change: {error}" for error in errors
                if not any(f"troupe: {start}" in error for start in MISTAKES)]
    problems += [f"no error starts with: {start}" for start in MISTAKES
                 if not any(f"troupe: {start}" in error for error in errors)]
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
