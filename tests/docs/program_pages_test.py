"""The pages of commands and settings are generated from troupectl.

program_pages_test.py TROUPECTL
"""

import pathlib
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts" / "site"))
sys.path.insert(0, str(ROOT / "bench"))

import generated_pages  # noqa: E402
from comparison import growth_cases  # noqa: E402

TROUPECTL = sys.argv.pop(1)


class ProgramPagesTest(unittest.TestCase):
    def test_the_page_of_commands_has_usage_lines_and_arguments(self) -> None:
        page = generated_pages.read(ROOT / "docs/reference/commands.md", TROUPECTL)
        for text in ("\n## local\n", "\n- `local kill NODE`: ", "\n| `--seconds VALUE` (chaos) | "):
            self.assertIn(text, page)

    def test_the_page_of_commands_has_the_notes_of_the_help(self) -> None:
        page = generated_pages.read(ROOT / "docs/reference/commands.md", TROUPECTL)
        self.assertIn("\nNotes on `node can-stop`:\n", page)

    def test_the_page_of_settings_has_flags_variables_and_defaults(self) -> None:
        page = generated_pages.read(ROOT / "docs/reference/settings.md", TROUPECTL)
        self.assertIn("\n## TLS\n", page)
        self.assertRegex(page, r"\n\| `--log-level LEVEL` \| `TROUPE_LOG_LEVEL` \| .*default info")

    def test_the_growth_benchmark_times_each_command_or_has_a_reason(self) -> None:
        _, left_out = growth_cases.plan(TROUPECTL)
        self.assertIn("troupectl local", left_out)
        self.assertEqual([name for name in left_out if not growth_cases.reason_not_to_time(name)],
                         [])


if __name__ == "__main__":
    unittest.main()
