"""api_references: generates the HTML references for C++, Python and TypeScript from the code.
Independent of MkDocs. A warning of a generator fails the build.
"""

import os
import pathlib
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]


def generate_cpp(output: pathlib.Path) -> None:
    subprocess.run(["doxygen", HERE / "Doxyfile"], cwd=ROOT, check=True,
                   env=os.environ | {"TROUPE_API_OUTPUT": str(output)})


def generate_python(output: pathlib.Path, environment: pathlib.Path) -> None:
    """pdoc imports the SDK, so both are installed into one virtual environment."""
    if not (environment / "bin/pip").exists():
        subprocess.run([sys.executable, "-m", "venv", environment], check=True)
    subprocess.run([environment / "bin/pip", "install", "--quiet", "--disable-pip-version-check",
                    "--requirement", HERE / "requirements.txt", f"{ROOT}/sdk/python[pydantic-ai]"],
                   check=True)
    subprocess.run([environment / "bin/python", "-W", "error::UserWarning", "-m", "pdoc",
                    "--no-show-source", "--template-directory", HERE / "pdoc",
                    "--output-directory", output, "troupe", "troupe.testing", "troupe.pydantic_ai"],
                   cwd=environment, check=True)


def generate_typescript(output: pathlib.Path, packages: pathlib.Path) -> None:
    """Works on a copy of the SDK in `packages`, where its imports find node_modules."""
    copy = packages / "sdk"
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(ROOT / "sdk/typescript/src", copy / "src")
    for name in ("package.json", "tsconfig.json"):
        shutil.copy(ROOT / "sdk/typescript" / name, copy)
    shutil.copy(HERE / "typedoc.json", copy)
    subprocess.run([packages / "node_modules/.bin/typedoc", "--out", output], cwd=copy, check=True)
