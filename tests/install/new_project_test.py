"""Creates a project as the tutorials do, and runs the commands that it prints.

    new_project_test.py TEMPLATE PACKAGES [PREFIX]

C++ uses the installation in PREFIX, or else unpacks the Debian packages. Nothing is installed on
the system, so apt-get only simulates its command. The cluster uses the default ports, and therefore
runs in a private network namespace. The last line of output gives the time to the first call.
"""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
TUTORIALS = "".join((ROOT / "docs/tutorials" / name).read_text(encoding="utf-8")
                    for name in ("first-actor.md", "first-processor.md"))
BLOCKS = re.findall(r"^```sh\n(.*?)^```$", TUTORIALS, re.M | re.S)
GET_TROUPECTL = """
mkdir tools && tar -xzf "$PACKAGES"/troupe-server-*.tgz -C tools --strip-components=1
export PATH="$PWD/tools/bin:$PATH"
"""
TIMEOUT_S = 1200
PRIVATE_NETWORK = ("unshare", "--map-root-user", "--net")
# The printed `workflow show` may come before the run has ended.
AWAIT_RESULT = "timeout 60 sh -c 'until {} | grep -q \"shipped tea to Oslo\"; do sleep 0.2; done'\n"
TWO_TESTS_PASSED = {"python": r"\b2 passed", "typescript": r"\bpass 2\b",
                    "cpp": r"100% tests passed.* out of 2\b"}
TWO_TESTS_PASSED["processor"] = TWO_TESTS_PASSED["cpp"]
# What the commands of the template `processor` print, in this order.
REPAIR = (r"^killed node (\d), the leader of tenant:acme$.*^2$"
          r".*^tenant:acme +(?:(?!\1)\d,?){3} [^\n]*deleting on \1$"
          r".*^first note\nsecond note$.*^healed the cluster$")


class Session:
    """Runs scripts as if in one shell: the folder and the exported variables carry over."""

    def __init__(self, folder, **variables):
        self.state = folder / "state.sh"
        self.state.touch()
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith(("TROUPE", "PYTHONPATH"))} | variables

    def run(self, script, *wrapper):
        """Returns the standard output. Fails at the first command that fails."""
        whole = f'. "$0"; cd "$PWD"; set -x\n{script}\nset +x; export -p > "$0"'
        with tempfile.TemporaryFile("w+") as output:
            shell = subprocess.Popen([*wrapper, "bash", "-ec", whole, self.state], stdout=output,
                                     stdin=subprocess.DEVNULL, cwd=self.state.parent,
                                     env=self.environment, start_new_session=True)
            try:
                code = shell.wait(TIMEOUT_S)
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(shell.pid, signal.SIGKILL)
            output.seek(0)
            printed = output.read()
        print(printed, end="", flush=True)
        if code != 0:
            for log in self.state.parent.glob("shop/*.log"):
                print(log.name, log.read_text(errors="replace"), sep="\n")
            sys.exit(f"the last command exited with {code}")
        return printed


def create(session, language, option):
    """The printed commands under each title."""
    (command,) = (block for block in BLOCKS if f"new {language} shop {option}" in block)
    sections = session.run(command).strip().split("\n\n# ")[1:]
    return dict(f"{section}\n".split("\n", 1) for section in sections)


def unpack_debian_packages(session):
    install = create(session, "cpp", "--packages")["Install"]
    session.run(f'sudo() {{ "$@" --simulate; }}\n({install})\nrm -r shop')
    session.run('for each in "$PACKAGES"/*.deb; do dpkg-deb --extract "$each" root; done\n'
                'export PREFIX="$PWD/root/usr"')


def use_shop(session, steps):
    assert list(steps) == ["Run", "Call", "Stop", "Test"], steps
    steps["Call"] += AWAIT_RESULT.format(re.search(r".* workflow show .*", steps["Call"])[0])
    return run_steps(session, steps, first_reply="5")


def use_processors(session, steps):
    printed = run_steps(session, steps, first_reply="1")
    assert re.search(REPAIR, printed, re.M | re.S), "the killed node's replica was not replaced"
    return printed


def run_steps(session, steps, first_reply):
    steps["Run"] += "date '+responded at %s.%N'\n"
    printed = session.run("".join(["ip link set lo up\n", *steps.values()]), *PRIVATE_NETWORK)
    assert re.search(rf"^responded at \S+\n{first_reply}$", printed, re.M), (
        f"the first call did not print {first_reply}")
    return printed


def try_project(folder, language, packages, prefix=None):
    session = Session(folder, PACKAGES=packages, **({"PREFIX": prefix} if prefix else {}))
    begin = time.time()
    session.run(GET_TROUPECTL)
    is_cpp = language in ("cpp", "processor")
    if is_cpp and not prefix:
        unpack_debian_packages(session)
    steps = create(session, language, "--prefix" if is_cpp else "--packages")
    # From here on, only what the printed commands provide is available.
    session.run("rm -r tools\n" + steps.pop("Install") + steps.pop("Build", ""))
    printed = (use_processors if language == "processor" else use_shop)(session, steps)
    assert re.search(TWO_TESTS_PASSED[language], printed), "the project did not run two tests"
    responded = re.search(r"^responded at (\S+)$", printed, re.M)
    print(f"{language}: {float(responded[1]) - begin:.0f} s from the packages to the first call")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="troupe new ") as temporary:
        try_project(pathlib.Path(temporary), sys.argv[1], *map(os.path.abspath, sys.argv[2:]))
