"""The tidy check finds what it is for."""

import pathlib
import tempfile
import unittest

import pages
import tidy


class RulesTest(unittest.TestCase):
    def broken(self, path, text):
        """The rules that a file breaks."""
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text, encoding="utf-8")
        return {b.rule for b in tidy.check(list(tidy.files(root))) if b.rule != "exception"}

    def test_each_rule_fails_on_what_it_is_for(self):
        cases = [
            ("arrow", "codec/a.cpp", '#include "groups/group.hpp"\n'),
            ("arrow", "raft/a.cpp", '#include "codec/frame.hpp"\n'),
            ("arrow", "raft/a.cpp", '#include "core.hpp"\n'),
            ("public", "examples/a.cpp", '#include "groups/group.hpp"\n'),
            ("public", "examples/a.cpp", "#include <troupe/groups/group.hpp>\n"),
            ("public", "troupe/a.hpp", "// a: not listed.\n"),
            ("arrow", "actors/a.cpp", '#include "troupe/node.hpp"\n'),
            ("arrow", "troupe/server.hpp", '// server\n#include "troupe/nacos.hpp"\n'),
            ("arrow", "troupe/processor.hpp", '// processor\n#include "actors/caf.hpp"\n'),
            ("purity", "raft/a.cpp", "#include <chrono>\n"),
            ("purity", "raft/a.cpp", "#include <caf/all.hpp>\n"),
            ("purity", "cluster/placement/a.cpp", "#include <random>\n"),
            ("purity", "cluster/placement/a.cpp", '#include "persistence/status.hpp"\n'),
            ("arrow", "groups/a.cpp", '#include "cluster/placement/reconcile.hpp"\n'),
            ("line", "http/a.cpp", "//" + "x" * 99 + "\n"),
            ("tab", "http/a.cpp", "\tint x;\n"),
            ("blank", "http/a.cpp", "int x; \n"),
            ("blank", "http/a.cpp", "int x;"),
            ("name", "http/http_util.cpp", "int x;\n"),
            ("name", "raft/manager.cpp", "int x;\n"),
            ("opening", "http/a.hpp", "#pragma once\n"),
            ("test-name", "tests/a.cpp", 'TEST_CASE("from [t, 2t)") {}\n'),
            ("test-name", "tests/a.cpp", 'TEST_CASE("all of it]", "[tag]") {}\n'),
            ("test-name", "tests/a.cpp", 'TEST_CASE("one; two") {}\n'),
            ("test-name", "tests/a.cpp", 'TEST_CASE("one, "\n          "two; three") {}\n'),
            ("test-name", "tests/a.cpp", 'TEST_CASE("a \\"quoted\\" name") {}\n'),
            ("test-name", "tests/a.cpp", 'TEST_CASE_METHOD(rig<a, b>,\n"one; two", "[a]") {}\n'),
            ("address", "run", "#!/bin/sh\ncurl 'http://h/instance?ip=10.0.0.1&port=80'\n"),
            ("address", "tests/nacos/a.table", "POST /instance?ip=192.0.2.1&port=80\n200 ok\n"),
            ("address", "tests/nacos/a.table", "PUT /beat?beat=%7B%22ip%22%3A%2210.0.1.2%22%7D\n"),
            ("address", "tests/process/a.py", 'register(f"10.{a}.{b}.{c}", 80)\n'),
            ("address", "tests/http/a.cpp", 'auto ip = "10.0.0." + std::to_string(i);\n'),
            ("level", "node/a.cpp", "f(codec::group_level::level_4);\n"),
            ("level", "node/a.cpp", "f(codec::group_level::level_1);\n"),
            ("level", "node/a.cpp", "f(feature_level::third);\n"),
            ("level", "node/a.cpp", "f(codec::group_level{3});\n"),
            ("level", "durable/a.cpp", "if (mode.has_level_5) f();\n"),
            ("level", "cluster/a.cpp", "return node->level >= 4;\n"),
            ("level", "cluster/a.cpp", "return entry.level() == 1;\n"),
            ("level", "cluster/a.cpp", "return 2 < node->level;\n"),
        ]
        for rule, path, text in cases:
            with self.subTest(rule=rule, path=path, text=text[:40]):
                self.assertEqual(self.broken(path, text), {rule})

    def test_what_is_at_the_limit_passes(self):
        cases = [
            ("apps/a.cpp", '#include "raft/core.hpp"\n#include "apps/a.hpp"\n'),
            ("tests/raft/a.cpp", '#include "sample.hpp"\n#include "http/server.hpp"\n'),
            ("examples/a.cpp", "#include <troupe/group.hpp>\n"),
            ("http/a.cpp", "//" + "é" * 98 + "\n"),
            ("http/a.hpp", "// a: knows nothing.\n#pragma once\n"),
            ("http/simple.cpp", "int x;\n"),
            ("tests/a.cpp", 'TEST_CASE("one, "\n          "two", "[a][b]") {\n  f("[;]");\n}\n'),
            ("tests/http/a.cpp", 'f("127.0.0.1", "0.0.0.0", "2.5.1", "1.2.3 of 4.5");\n'),
            ("tests/processors/a.cpp", 'f("10.0.0.1");\n'),
            ("bench/all", "#!/bin/sh\nserve 127.1.2.3\n"),
            ("node/a.cpp", "f(codec::group_level::level_0, level != 0);  // level >= 4\n"),
            ("node/a.cpp", "f(&pair::second, record_flag::level_5);\n"),
            ("codec/group_level.cpp", "f(group_level::level_5);\n"),
            ("tests/a.cpp", "f(codec::group_level::level_4);\n"),
        ]
        for path, text in cases:
            with self.subTest(path=path, text=text[:40]):
                self.assertEqual(self.broken(path, text), set())

    def test_includes_that_return_to_a_subfolder_are_a_cycle(self):
        cases = [
            ({"http/a/x.cpp": "http/b/y.hpp", "http/b/z.cpp": "http/a/w.hpp"},
             ["http/a/ -> http/b/ -> http/a/", "http/b/ -> http/a/ -> http/b/"]),
            ({"http/a/x.cpp": "http/y.hpp", "http/y.cpp": "http/a/x.hpp"},
             ["http/a/ -> http/y -> http/a/"]),
            ({"http/a/b/x.cpp": "http/a/y.hpp", "http/a/y.cpp": "http/a/b/z.hpp"},
             ["http/a/b/ -> http/a/y -> http/a/b/"]),
            ({"http/a/x.cpp": "http/y.hpp", "http/z.cpp": "http/a/x.hpp"}, []),
            ({"http/a/x.cpp": "http/a/y.hpp", "http/a/y.cpp": "http/a/x.hpp"}, []),
        ]
        for includes, expected in cases:
            with self.subTest(includes=includes), tempfile.TemporaryDirectory() as folder:
                root = pathlib.Path(folder)
                for path, included in includes.items():
                    (root / path).parent.mkdir(parents=True, exist_ok=True)
                    (root / path).write_text(f'#include "{included}"\n', encoding="utf-8")
                found = tidy.check(list(tidy.files(root)))
                self.assertEqual([b.what for b in found if b.rule == "cycle"], expected)

    def test_public_headers_reach_few_internal_ones_and_never_the_core(self):
        def chain(public, count):
            names = [public, *(f"codec/h{i}.hpp" for i in range(count))]
            return dict(zip(names, [*names[1:], "vector"]))

        cases = [
            ({"troupe/caf.hpp": "actors/a.hpp", "actors/a.hpp": "raft/core.hpp",
              "raft/core.hpp": "vector"}, ["troupe/caf.hpp"]),
            ({"actors/a.hpp": "raft/core.hpp", "raft/core.hpp": "vector"}, []),
            (chain("troupe/node.hpp", 15), ["troupe/node.hpp"]),
            (chain("troupe/node.hpp", 14), []),
            (chain("troupe/caf.hpp", 15), []),
        ]
        for includes, expected in cases:
            with self.subTest(includes=includes), tempfile.TemporaryDirectory() as folder:
                root = pathlib.Path(folder)
                for path, included in includes.items():
                    (root / path).parent.mkdir(parents=True, exist_ok=True)
                    (root / path).write_text(f'#include "{included}"\n', encoding="utf-8")
                found = tidy.check(list(tidy.files(root)))
                self.assertEqual([b.path for b in found if b.rule == "reach"], expected)


class PagesTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.put("tests/log_test.cpp", 'TEST_CASE("a claim, "\n          "in two lines") {}\n')

    def put(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text, encoding="utf-8")
        return self.root / path

    def found(self, text):
        return list(pages.tests(self.root, text))

    def test_what_is_not_there_is_found(self):
        for text in ('log_test: "another claim"', "`trap_99_gone`"):
            with self.subTest(text=text):
                self.assertEqual(len(self.found(text)), 1)

    def test_what_is_there_passes(self):
        self.assertEqual(self.found('log_test: "a claim, in two lines"'), [])

    def test_an_actor_that_is_not_listed_is_found(self):
        self.put("actors/ticker.cpp", "ticker_actor spawn_ticker(system& s) {\n}\n")
        self.put("docs/internals/architecture.md", "| ticker | `actors/ticker.cpp` |")
        self.assertEqual(list(pages.actors(self.root)), [])
        self.put("groups/other.cpp", "actors::woken_actor spawn_other(system& s) {\n}\n")
        self.assertEqual(len(list(pages.actors(self.root))), 1)


if __name__ == "__main__":
    unittest.main()
