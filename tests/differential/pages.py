"""What the manual says: the served routes, and the intended differences from Nacos."""

import pathlib
import re

PAGES = pathlib.Path(__file__).resolve().parents[2] / "docs"


def rows(page):
    """The cells of each table row that starts with code."""
    return [line[2:-2].split(" | ") for line in (PAGES / page).read_text("utf-8").splitlines()
            if line.startswith("| `")]


def intended_differences():
    """The rows that start with an id instead of a request."""
    return [row[0].strip("`") for row in rows("nacos/routes.md") if "/" not in row[0]]


def served_routes():
    """{"GET /v1/…": pattern of its requests}. A unit test keeps the page equal to the router."""
    routes = {}
    for requests, effect, *_ in rows("nacos/routes.md"):
        words = re.sub("[`,]", "", requests).split()
        for method in (word for word in words if word.isupper() and not effect.startswith("none")):
            for path in (word for word in words if word.startswith("/")):
                routes[f"{method} {path}"] = re.sub(r"\{.*\}", ".+", f"{method} {path}")
    return routes
