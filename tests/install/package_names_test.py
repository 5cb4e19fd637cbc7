"""No file asks PyPI or npm for one of Troupe's packages.

They are not published, so a registry can only return unrelated code. `troupe` on PyPI is such a
project, and anyone may register the other names. Install them by path or URL.
"""

import json
import os
import pathlib
import re
import tomllib
import unittest
from collections.abc import Iterator

THIS = pathlib.Path(__file__).resolve()
ROOT = THIS.parents[2]
GENERATED = {"__pycache__", "build", "node_modules"}
# With the programs, which npx and uvx take for package names.
NAME = r"troupe(?:d|ctl|[-_.](?:sdk|server|simulator))?"
# The name with optional extras, unless it is part of a path, or `@` gives it a location.
BY_NAME = re.compile(rf"(?<![\w./-]){NAME}(?![\w/*-]|\.\w|(?:\[.*?\])?\s*@\s*[\w+]+:)", re.I)
# Up to the end of the command, in a shell or as a list of arguments.
INSTALLER = re.compile(r'\b(?:(?:pip[3x]?|uv(?: tool)?|poetry|pdm|p?npm|yarn|bun)[ ",_]+'
                       r"(?:-[^`\n;&|]*?\b)?(?:install|i|add|download|wheel|update|exec|dlx)"
                       r"|npx|uvx|bunx)\b([^`\n;&|#]*)")


def requests(name: str, text: str) -> Iterator[str]:
    """The parts of a file that name packages to fetch."""
    yield from INSTALLER.findall(re.sub(r'(\\|(?<="),)\n', " ", text))
    if re.fullmatch(r".*(requirements|constraints).*\.(txt|in)", name):
        yield from (line.partition("#")[0] for line in text.splitlines())
    elif name == "pyproject.toml":
        tables = tomllib.loads(text)
        project = tables.get("project", {})
        yield from map(str, (tables.get("build-system"), tables.get("dependency-groups"),
                             project.get("dependencies"), project.get("optional-dependencies")))
    elif name in ("package.json", "package-lock.json"):
        top = json.loads(text)
        for package in (top, *top.get("packages", {}).values()):
            for field, needed in package.items():
                if field.lower().endswith("dependencies") and isinstance(needed, dict):
                    yield from (f"{key}@{source}" for key, source in needed.items())


def registry_requests(name: str, text: str) -> list[str]:
    return [request for request in requests(name, text) if BY_NAME.search(request)]


def sources() -> Iterator[pathlib.Path]:
    for folder, folders, names in os.walk(ROOT):
        folders[:] = [name for name in folders if name not in GENERATED
                      and (name in (".ci", ".github") or not name.startswith("."))
                      and not os.path.exists(f"{folder}/{name}/pyvenv.cfg")]
        paths = (pathlib.Path(folder, name) for name in names)
        yield from (path for path in paths if path != THIS and is_text(path))


def is_text(path: pathlib.Path) -> bool:
    if not path.is_file():
        return False
    with path.open("rb") as file:
        return b"\0" not in file.read(1024)


class PackageNamesTest(unittest.TestCase):
    def test_no_file_requests_our_packages_from_a_registry(self) -> None:
        self.assertEqual([], [
            f"{path.relative_to(ROOT)}: {request}" for path in sources()
            for request in registry_requests(path.name, path.read_text("utf-8", "replace"))])

    def test_the_python_sdk_does_not_have_the_name_of_the_project_on_pypi(self) -> None:
        tables = tomllib.loads((ROOT / "sdk/python/pyproject.toml").read_text("utf-8"))
        self.assertEqual(tables["project"]["name"], "troupe-sdk")

    def test_requests_by_name_are_found(self) -> None:
        for name, text in (
                ("a.md", "Run `pip install -U troupe`."),
                ("a.md", 'uv add "troupe[opentelemetry]"'),
                ("a.md", "npm --prefix app i zod troupe@0.3.0"),
                ("a.md", "npx troupectl local"),
                ("a.sh", "pip_install --find-links wheels troupe_sdk"),
                ("a.py", 'run([venv / "bin/pip", "install",\n     "troupe"])'),
                ("Containerfile", "RUN python3 -m pip install \\\n  troupe==0.3.0"),
                ("requirements.txt", "pytest\nTroupe>=0.3"),
                ("pyproject.toml", '[project]\ndependencies = ["troupe-server"]'),
                ("pyproject.toml", '[project.optional-dependencies]\nall = ["troupe[a]"]'),
                ("package.json", '{"peerDependencies": {"troupe": "^0.3.0"}}'),
                ("package-lock.json", '{"packages": {"": {"dependencies": {"troupe": "*"}}}}')):
            self.assertTrue(registry_requests(name, text), text)

    def test_paths_urls_and_removals_are_accepted(self) -> None:
        for name, text in (
                ("a.md", "pip install ./troupe troupe_sdk-*.whl && troupectl local"),
                ("a.md", "pip uninstall troupe"),
                ("requirements.txt", "troupe-sdk[a] @ git+https://example.org/troupe  # Troupe"),
                ("package.json", '{"name": "troupe", "dependencies": {"troupe": "file:../a"}}')):
            self.assertEqual(registry_requests(name, text), [])


if __name__ == "__main__":
    unittest.main()
