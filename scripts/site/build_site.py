#!/usr/bin/env python3
"""Builds the manual's site in build/site/html with MkDocs. Any warning fails the build.

The site has the pages in the root and under docs/, and every file that they link to. Each folder of
docs/ is a section of the navigation. Its pages come in the order of docs/README.md or of its own
README.md, and those that are not listed follow by name. The API references are generated from the
code.

build_site.py [TROUPECTL]: without that program, the site lists no commands and settings.
"""

import concurrent.futures
import json
import pathlib
import shutil
import subprocess
import sys

import api_references
import generated_pages
import site_pages

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
WORK = ROOT / "build/site"
SOURCE = WORK / "source"
HTML = WORK / "html"
NPM = WORK / "npm"
HOME = pathlib.Path("README.md")
CONTENTS = pathlib.Path("docs/README.md")
# The order and titles of the sections. Other folders follow, under their own names.
SECTIONS = {"tutorials": "Tutorials", "concepts": "Concepts", "cookbook": "Cookbook",
            "how-to": "How-to guides", "reference": "Reference", "nacos": "Nacos",
            "specification": "Specification", "internals": "Internals"}
API_REFERENCES = [{"C++ API": "api/cpp/index.html"}, {"Python API": "api/python/troupe.html"},
                  {"TypeScript API": "api/typescript/index.html"}]
PROJECT = ["CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"]
CHINESE = "README.zh-CN.md"


def manual() -> list[pathlib.Path]:
    """The pages of the sections, in reading order. A folder's README is its first page."""
    lists = [CONTENTS, *(path.relative_to(ROOT) for path in ROOT.glob("docs/*/README.md"))]
    linked = (path for page in lists for path in site_pages.converted(ROOT, page)[1])
    places = {path: place for place, path in enumerate(linked)}
    return sorted((path.relative_to(ROOT) for path in generated_pages.glob(ROOT, "docs/*/**/*.md")),
                  key=lambda path: (len(path.parts), path.name != "README.md",
                                    places.get(path, sys.maxsize), path))


def navigation(pages: list[pathlib.Path]) -> list[object]:
    sections: dict[str, list[object]] = {folder: [] for folder in SECTIONS}
    for page in pages:
        sections.setdefault(page.parts[1], []).append(page.as_posix())
    sections["reference"] += API_REFERENCES
    return [{"Overview": str(HOME)}, {"Contents": str(CONTENTS)},
            *({SECTIONS.get(folder, folder.capitalize()): names}
              for folder, names in sections.items() if names),
            {"Project": PROJECT}, {"中文": CHINESE}]


def copy_with_linked_files(pages: list[pathlib.Path], troupectl: str | None) -> None:
    shutil.rmtree(SOURCE, ignore_errors=True)
    waiting = list(pages)
    while waiting:
        path = waiting.pop()
        copy = SOURCE / site_pages.name_on_site(path)
        if copy.exists():
            continue
        copy.parent.mkdir(parents=True, exist_ok=True)
        if path.suffix in site_pages.IMAGES:
            shutil.copy(ROOT / path, copy)
        else:
            text, targets = site_pages.converted(ROOT, path, troupectl)
            copy.write_text(text, encoding="utf-8")
            waiting += targets


def install_npm_packages() -> None:
    NPM.mkdir(parents=True, exist_ok=True)
    for name in ("package.json", "package-lock.json"):
        shutil.copy(HERE / name, NPM)
    subprocess.run(["npm", "ci", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"],
                   cwd=NPM, check=True, stdout=subprocess.DEVNULL)


def add_generated_files() -> None:
    """MkDocs copies them as they are. The installations mostly wait, so they run side by side."""
    api = SOURCE / "api"
    api.mkdir()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        python = pool.submit(api_references.generate_python, api / "python", WORK / "venv")
        api_references.generate_cpp(api / "cpp")
        install_npm_packages()
        api_references.generate_typescript(api / "typescript", NPM)
        python.result()
    # The site carries its own copy, so that a reader's browser contacts no other host.
    shutil.copy(NPM / "node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js", SOURCE / "mermaid.js")


def restrict_search(pages: list[pathlib.Path]) -> None:
    """Source files would crowd the manual out of the results."""
    kept = {page.with_name("index.html") if page.name == "README.md" else page.with_suffix(".html")
            for page in pages}
    file = HTML / "search/search_index.json"
    index = json.loads(file.read_text(encoding="utf-8"))
    index["docs"] = [entry for entry in index["docs"]
                     if pathlib.Path(entry["location"].partition("#")[0]) in kept]
    file.write_text(json.dumps(index), encoding="utf-8")


def main(troupectl: str | None = None) -> int:
    documents = manual()
    pages = [HOME, CONTENTS, *documents, *map(pathlib.Path, (*PROJECT, CHINESE))]
    copy_with_linked_files(pages, troupectl)
    add_generated_files()
    settings = {"INHERIT": str(HERE / "mkdocs.yml"), "docs_dir": str(SOURCE), "site_dir": str(HTML),
                "theme": {"custom_dir": str(HERE / "theme")}, "nav": navigation(documents)}
    (WORK / "mkdocs.yml").write_text(json.dumps(settings), encoding="utf-8")  # JSON is YAML
    # Debian's MkDocs has the theme, whichever one comes first on the PATH.
    mkdocs = shutil.which("mkdocs", path="/usr/bin") or "mkdocs"
    # Not --quiet, which also hides the warnings from --strict.
    done = subprocess.run([mkdocs, "build", "--strict"], cwd=WORK, text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode != 0:
        print(done.stdout)
        return 1
    restrict_search(pages)
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
