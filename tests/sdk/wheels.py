#!/usr/bin/env python3
"""Builds the Python SDK's wheel, and downloads what it and its tests need, into build/sdk/wheels.

With PIP_FIND_LINKS set to that folder, pip then installs the SDK without a network.
"""

import pathlib
import subprocess
import sys
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[2]
WHEELS = ROOT / "build/sdk/wheels"
ENVIRONMENT = ROOT / "build/sdk/venv"


def remove_other_versions():
    """The manual's commands install every wheel of the SDK that they find."""
    project = tomllib.loads((ROOT / "sdk/python/pyproject.toml").read_text(encoding="utf-8"))
    for wheel in WHEELS.glob("troupe_sdk-*.whl"):
        if wheel.name.split("-")[1] != project["project"]["version"]:
            wheel.unlink()


def collect():
    remove_other_versions()
    if not (ENVIRONMENT / "bin/pip").exists():
        subprocess.run([sys.executable, "-m", "venv", ENVIRONMENT], check=True)
    subprocess.run([ENVIRONMENT / "bin/pip", "wheel", "--quiet", "--disable-pip-version-check",
                    "--wheel-dir", WHEELS, "--requirement", ROOT / "tests/sdk/requirements.txt",
                    ROOT / "sdk/python"], check=True)


if __name__ == "__main__":
    collect()
