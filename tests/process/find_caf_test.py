"""cmake/FindCAF.cmake accepts only the versions of CAF that Troupe compiles with."""

import pathlib
import subprocess
import tempfile
import unittest

from programs import ROOT

PROJECT = f"""
cmake_minimum_required(VERSION 4.4)
project(finder NONE)
list(APPEND CMAKE_MODULE_PATH "{ROOT}/cmake")
add_library(CAF::core INTERFACE IMPORTED)  # defining the real target needs a compiler
find_package(CAF 0.17.6 REQUIRED COMPONENTS core)
"""


def configure(header: str, definition: str) -> tuple[int, str]:
    """CMake's exit code and its output on one line, given a CAF with only this header."""
    with tempfile.TemporaryDirectory() as temporary:
        folder = pathlib.Path(temporary)
        (folder / "CMakeLists.txt").write_text(PROJECT)
        (folder / "caf/detail").mkdir(parents=True)
        (folder / "caf" / header).write_text(f"#define CAF_VERSION {definition}\n")
        done = subprocess.run(
            ["cmake", "-G", "Ninja", "-S", folder, "-B", folder / "build",
             f"-DCAF_INCLUDE_DIR={folder}", f"-DCAF_core_LIBRARY={folder}/libcaf_core.so"],
            text=True, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, " ".join(done.stdout.split())


class FindCafTest(unittest.TestCase):
    def test_later_patches_of_0_17_are_accepted(self) -> None:
        for number in ("1706", "1707"):
            code, output = configure("config.hpp", number)
            self.assertEqual(code, 0, output)

    def test_another_version_is_rejected_with_the_found_and_the_needed_one(self) -> None:
        for header, definition, version in (
                ("config.hpp", "1705", "0.17.5"), ("config.hpp", "1905", "0.19.5"),
                ("config.hpp", "10002", "1.0.2"), ("config.hpp", "11706", "1.17.6"),
                ("detail/build_config.hpp", "10100", "1.1.0"),
                ("config.hpp", "(CAF_VERSION_MAJOR * 10000)", "unknown")):
            with self.subTest(version):
                code, output = configure(header, definition)
                self.assertNotEqual(code, 0)
                self.assertIn("needs CAF 0.17.6", output)
                self.assertIn(f" is {version}.", output)


if __name__ == "__main__":
    unittest.main()
