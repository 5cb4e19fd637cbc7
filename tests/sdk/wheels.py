#!/usr/bin/env python3
"""Builds the Python SDK's wheel, and downloads what it and its tests need, into build/sdk/wheels.

With PIP_FIND_LINKS set to that folder, pip then installs the SDK without a network.
"""

import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
WHEELS = ROOT / "build/sdk/wheels"
ENVIRONMENT = ROOT / "build/sdk/venv"


def collect():
    if not (ENVIRONMENT / "bin/pip").exists():
        subprocess.run([sys.executable, "-m", "venv", ENVIRONMENT], check=True)
    subprocess.run([ENVIRONMENT / "bin/pip", "wheel", "--quiet", "--disable-pip-version-check",
                    "--wheel-dir", WHEELS, "--requirement", ROOT / "tests/sdk/requirements.txt",
                    ROOT / "sdk/python"], check=True)


if __name__ == "__main__":
    collect()
