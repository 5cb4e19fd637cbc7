"""Runs the steps of a manual page: manual_machines.py PAGE TAB SCENARIO DIRECTORY.
Start it with ISOLATED.

The page gets a workstation and five machines, 192.0.2.1 to 192.0.2.5. Each is one shell in
DIRECTORY, which looks like a built checkout. The addresses are on the loopback interface of a
private network, and a machine has its own /etc and /var/lib. All processes end with this one.
"""

import os
import pathlib
import subprocess
import sys

from manual_page import steps_of_tab
from programs import BUILD, ROOT
from waiting import wait_until

ISOLATED = ["setpriv", "--pdeathsig", "KILL", "unshare", "--map-root-user", "--net", "--mount",
            "--pid", "--mount-proc", "--kill-child"]
MACHINES = "12345"
NETWORKS = ("192.0.2", "198.51.100")  # Reserved for documentation. The second is for renumbering.
# The first two functions replace systemd, and run the command of the real unit, which
# tests/install/fresh_debian.sh tests. The others are for the pages' `run` comments.
SHELL_START = r"""
systemctl() {
  case "$*" in
    "start troupe" | "enable --now troupe")
      $(sed -n 's|^ExecStart=/usr/bin/||p' deploy/troupe.service) >>"journal-$NODE.log" 2>&1 &
      unit=$! ;;
    "stop troupe" | "disable --now troupe")
      [ -z "$unit" ] || { kill "$unit"; wait "$unit"; unit=; } ;;
    "restart troupe") systemctl stop troupe && systemctl start troupe ;;
    *) return 1 ;;
  esac
}
journalctl() { [ "$*" = "-u troupe" ] && cat "journal-$NODE.log"; }
lose_disk() { systemctl stop troupe && rm -r /var/lib/troupe/node; }
wait_ready() { until curl -fs "http://192.0.2.$NODE:8101/health/ready"; do sleep 0.1; done; }
# deploy_orders "LOWEST HIGHEST": restarts with these versions of a processor named "orders".
deploy_orders() {
  export FAULTY_GROUPS=orders FAULTY_VERSIONS=$1
  trouped() { exec build/release/tests/faulty_server "$@"; }
  systemctl restart troupe && wait_ready
}
# replace_node PROGRAM: starts an empty node of this test program, as do later restarts.
replace_node() {
  program=$1
  trouped() { exec "build/release/tests/$program" "$@"; }
  lose_disk && systemctl start troupe
}
# start_alone PROGRAM [FLAG…]: starts this test program as a cluster of one node on 127.0.0.1.
start_alone() {
  "build/release/tests/$1" --node-id 1 --members 1=127.0.0.1:7101 --data-dir alone "${@:2}" \
    >alone.log 2>&1 &
  until curl -fs http://127.0.0.1:8101/health/ready; do kill -0 $! && sleep 0.1 || return; done
}
trap 'failed=1' ERR
"""


class Shell:
    def __init__(self, machine):
        variables = {"PATH": f"{BUILD.resolve()}/apps:{os.environ['PATH']}", "LANG": "C.UTF-8",
                     "HOME": os.getcwd(), "TMPDIR": os.getcwd(), "NODE": machine,
                     "TROUPED": f"{BUILD.resolve()}/apps/trouped"}  # Keeps ./run from building.
        command = ["bash"]
        if machine:
            root = pathlib.Path(f"machine-{machine}")
            for folder in ("etc/troupe", "lib/troupe"):
                (root / folder).mkdir(parents=True)
            (root / "etc/passwd").write_text("troupe:x:0:0::/:/bin/false\n")
            (root / "etc/group").write_text("troupe:x:0:\n")
            command = ["unshare", "--mount", "sh", "-c", f"mount --bind {root}/lib /var/lib && "
                       f"mount --bind {root}/etc /etc && exec bash"]
        self.process = subprocess.Popen(command, env=variables, text=True, bufsize=1,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.process.stdin.write(SHELL_START)

    def run(self, step):
        """Returns whether the step did what the page says, and its output."""
        script, typed, output = (pathlib.Path(f".step.{end}").resolve()
                                 for end in ("sh", "in", "out"))
        script.write_text(step.text)
        typed.write_text(step.options.get("input", "") + "\n")
        output.unlink(missing_ok=True)  # A background job of an earlier step may have it open.
        self.process.stdin.write(f"failed=0; . '{script}' <'{typed}' >'{output}' 2>&1; "
                                 "echo $failed\n")
        status = self.process.stdout.readline().strip()
        printed = output.read_text(errors="replace")
        expected = "1" if "fails" in step.options else "0"
        return status == expected and step.accepts(printed), printed


def prepare(directory):
    if os.getpid() != 1:
        sys.exit("not isolated: start this program through manual_test.py")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for network in NETWORKS:
        subprocess.run(["ip", "address", "add", f"{network}.1/24", "dev", "lo"], check=True)
    for installed in ("/etc/troupe", "/var/lib/troupe"):
        if os.path.isdir(installed):
            subprocess.run(["mount", "-t", "tmpfs", "-o", "ro", "none", installed], check=True)
    os.chdir(directory)
    os.mkdir("build")
    os.symlink(BUILD.resolve(), "build/release")
    os.symlink(ROOT / "build/sdk", "build/sdk")
    for name in ("run", "scripts", "examples", "deploy", "sdk"):
        os.symlink(ROOT / name, name)


def perform(step, shell):
    def attempt():
        nonlocal printed
        as_shown, printed = shell.run(step)
        return as_shown

    printed = ""
    print(f"--- {step.place}\n{step.text.strip()}")
    try:
        if "poll" in step.options:
            wait_until(attempt, f"the output of {step.place}", poll_s=0.2)
        elif not attempt():
            sys.exit(f"{step.place}: the exit status or the output differs. The page shows:\n"
                     f"{step.output or ''}")
    finally:
        print(f"--- printed\n{printed}")


def main():
    sys.stdout.reconfigure(line_buffering=True)
    page = steps_of_tab(pathlib.Path(sys.argv[1]).resolve(), sys.argv[2], sys.argv[3])
    prepare(sys.argv[4])
    shells = {machine: Shell(machine) for machine in ("", *MACHINES)}
    for step in page:
        if "file" in step.options:
            pathlib.Path(step.options["file"]).write_text(step.text)
            continue
        for machine in step.options.get("on", "").split() or [""]:
            perform(step, shells[machine])


if __name__ == "__main__":
    main()
