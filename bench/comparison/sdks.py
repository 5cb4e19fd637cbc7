"""sdks: installs the checkout's SDKs as a user would, for the apps in bench/worker_apps."""

import hashlib
import json
import pathlib
import shutil
import subprocess
import sys

from comparison import options

APPS = options.ROOT / "bench" / "worker_apps"
INSTALLED = options.ROOT / "build" / "bench-sdks"
PYTHON = INSTALLED / "python" / "bin" / "python"
WORKERS: dict[str, list[object]] = {"TypeScript": ["node", INSTALLED / "typescript" / "app.mjs"],
                                    "Python": [PYTHON, APPS / "app.py"]}
TABLE_WORKERS: dict[str, list[object]] = {
    "TypeScript": ["node", INSTALLED / "typescript" / "tables.mjs"],
    "Python": [PYTHON, APPS / "tables.py"]}
SOAK_APPS: dict[str, list[object]] = {"TypeScript": ["node", INSTALLED / "typescript" / "soak.mjs"],
                                      "Python": [PYTHON, APPS / "soak.py"]}
PAYLOAD_APPS: dict[str, list[object]] = {
    "TypeScript": ["node", INSTALLED / "typescript" / "payloads.mjs"],
    "Python": [PYTHON, APPS / "payloads.py"]}
TYPESCRIPT_APPS = ("app", "tables", "soak", "payloads")


def run(folder: pathlib.Path, *command: object) -> None:
    subprocess.run([str(part) for part in command], cwd=folder, stdout=sys.stderr, check=True)


def install_python(sdk: pathlib.Path, project: pathlib.Path) -> None:
    if not PYTHON.exists():
        run(project, sys.executable, "-m", "venv", ".")
    run(project, PYTHON, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", sdk)


def install_typescript(sdk: pathlib.Path, project: pathlib.Path) -> None:
    """Zod and the compiler have the versions with which the SDK is tested."""
    npm = ["npm", "--silent", "--no-audit", "--no-fund"]
    package = json.loads((sdk / "package.json").read_text())
    shutil.rmtree(project)
    run(sdk, *npm, "ci", "--ignore-scripts")
    project.mkdir()
    run(sdk, *npm, "pack", "--pack-destination", project)
    run(project, *npm, "install", "--prefix", ".", "--ignore-scripts", *project.glob("*.tgz"),
        *(f"{name}@{package['devDependencies'][name]}"
          for name in ("zod", "typescript", "@types/node")))
    for name in TYPESCRIPT_APPS:
        shutil.copy(APPS / f"{name}.ts", project / f"{name}.mts")
    run(project, "node_modules/.bin/tsc", "--module", "nodenext", "--strict", "--skipLibCheck",
        "--types", "node", *(f"{name}.mts" for name in TYPESCRIPT_APPS))


def require(language: str, may_install: bool) -> None:
    """Installs again whenever a source has changed, so that no outdated SDK is measured."""
    sdk, project = options.ROOT / "sdk" / language.lower(), INSTALLED / language.lower()
    install, more = {"Python": (install_python, [sdk / "pyproject.toml"]),
                     "TypeScript": (install_typescript, [
                         sdk / "package.json", *(APPS / f"{app}.ts" for app in TYPESCRIPT_APPS)]),
                     }[language]
    sources = [path for path in sorted(sdk.glob("src/**/*")) if path.suffix in (".py", ".ts")]
    digest = hashlib.sha256(b"".join(path.read_bytes() for path in sources + more)).hexdigest()
    stamp = project / "sources.sha256"
    if stamp.exists() and stamp.read_text() == digest:
        return
    if not may_install:
        raise SystemExit(f"the current {language} SDK is not installed in {project}")
    project.mkdir(parents=True, exist_ok=True)
    install(sdk, project)
    stamp.write_text(digest)
