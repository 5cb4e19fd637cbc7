"""The generated pages have every error, finding, metric and route of the sources.

program_pages_test.py checks the parts that need a build.
"""

import pathlib
import re
import sys
import tempfile
import unittest
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts" / "site"))

import generated_pages  # noqa: E402
import references  # noqa: E402

METHOD = r'"(GET|PUT|POST|DELETE)"'
PATH = re.compile(r'"(/(?:admin/v1/|health/|console/modules)[^" ]*)"( \+)?')
# A call of a function that puts a prefix before the path, such as post("pause", …).
BELOW_PREFIX = re.compile(r'^ +\w+\(\s*(?:([^,\n]*"[A-Z]+"), )?"([a-z/-]+)"', re.M)


def added_routes(source: str) -> Iterator[tuple[str | None, str]]:
    """The method and the path of each route of the administration API that a source adds. The
    method is None if a table or a function supplies it."""
    code = re.sub(r"(?m)^ *//.*\n", "", source)
    for found in PATH.finditer(code):
        path, before, after = found[1], code[:found.start()], code[found.end():]
        line = before.rpartition("\n")[2]
        if found[2]:
            for methods, rest in BELOW_PREFIX.findall(after):
                yield from ((m, path + rest) for m in re.findall(METHOD, methods) or ["POST"])
        elif path.endswith("/"):
            continue  # only compared with a request's path
        elif line.endswith("path = "):
            yield from ((method, path) for method in re.findall(METHOD + ", path,", after))
        elif line.endswith("(method, "):
            loop = re.findall(r"method : {(.*)}", before)[-1]
            yield from ((method, path) for method in re.findall(METHOD, loop))
        else:
            method = re.search(METHOD + r",\s*$", before[-40:])
            yield method[1] if method else None, path


def page(path: str) -> str:
    return generated_pages.read(ROOT / "docs" / path)


class RoutesTest(unittest.TestCase):
    def setUp(self) -> None:
        # In nacos/, a literal such as "/health/instance" is the end of a longer path.
        self.added = {(method, path) for file, source in generated_pages.route_sources().items()
                      for method, path in added_routes(source)
                      if file.startswith("http/") or path.startswith("/admin/")}
        self.described = generated_pages.described_routes()

    def test_every_route_has_a_description(self) -> None:
        known = {*self.described, *((None, path) for _, path in self.described)}
        self.assertEqual(self.added - known, set(), "describe each in a /// comment above it")

    def test_every_described_route_exists_and_is_described_once(self) -> None:
        self.assertEqual([(method, path) for method, path in self.described
                          if not {(method, path), (None, path)} & self.added], [])
        self.assertCountEqual(self.described, set(self.described))

    def test_each_form_of_adding_a_route_is_found(self) -> None:
        source = """
          /// GET /admin/v1/comment "/admin/v1/comment"
          routes.add("GET", "/admin/v1/a", show);
          constexpr const char* path = "/admin/v1/b";
          routes.add("PUT", path, change);
          for (const auto* method : {"GET", "POST"}) add(method, "/admin/v1/c", change);
          add_constant("/health/d", body);
          routes.add(method, "/admin/v1/e/" + path, handle);
          add("GET", "f", show);
          post("g", change);"""
        self.assertEqual(list(added_routes(source)), [
            ("GET", "/admin/v1/a"), ("PUT", "/admin/v1/b"), ("GET", "/admin/v1/c"),
            ("POST", "/admin/v1/c"), (None, "/health/d"), ("GET", "/admin/v1/e/f"),
            ("POST", "/admin/v1/e/g")])


class TablesTest(unittest.TestCase):
    def assert_rows(self, text: str, names: list[str]) -> None:
        self.assertTrue(names)
        self.assertEqual([name for name in names if f"\n| `{name}` " not in text], [])

    def test_every_error_code_and_reason_has_a_row(self) -> None:
        header = generated_pages.source("troupe/error.hpp")
        self.assert_rows(page("reference/errors.md"), re.findall(r"(?m)^  (\w+) = [1-9]", header))

    def test_an_error_code_has_its_number_and_status_also_if_it_shares_a_case(self) -> None:
        self.assertIn("| `no_leader` | 1 | 503 |", page("reference/errors.md"))
        self.assertIn("| `session_expired` | 75 | 410 |", page("reference/errors.md"))

    def test_every_finding_has_a_row(self) -> None:
        header = generated_pages.source("cluster/health/finding.hpp")
        self.assert_rows(page("reference/health.md"), re.findall(r'(?m)^ +{"(\w+)",', header))

    def test_every_metric_has_a_row(self) -> None:
        self.assert_rows(page("reference/metrics.md"),
                         [metric.name for metric in generated_pages.all_metrics()])

    def test_a_value_without_a_comment_is_an_error(self) -> None:
        with self.assertRaisesRegex(ValueError, "up needs a /// comment"):
            generated_pages.sentence("up", "")


class LinksTest(unittest.TestCase):
    def test_links_to_a_generated_page_and_from_it_are_checked(self) -> None:
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "a.md").write_text("[b](b.md#new) [b](b.md#old)\n", encoding="utf-8")
        (root / "b.md.in").write_text("[c](c.md)\n<!-- generated: commands new -->\n",
                                      encoding="utf-8")
        self.assertEqual([(found.page, found.what) for found in references.check(root)], [
            ("a.md", "links to b.md#old, but there is no such heading"),
            ("b.md", "links to c.md, which does not exist")])


if __name__ == "__main__":
    unittest.main()
