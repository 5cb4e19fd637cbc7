"""On Debian 12, packaging rejects a server that would not start with glibc 2.35.

server_packages_test.sh runs this, with scripts/package on the PYTHONPATH.
"""

import pathlib
import platform
import subprocess
import tempfile
import unittest

import server_packages

CALLS_GLIBC_2_36 = "#include <stdlib.h>\nint f(void) { return arc4random(); }\n"
MAIN = "int f(void); int main(void) { return f(); }\n"
PRINTS_A_SALT = """#include <crypt.h>
#include <stdio.h>
int main(void) {
  char salt[CRYPT_GENSALT_OUTPUT_SIZE];
  puts(crypt_gensalt_rn("$2b$", 4, NULL, 0, salt, sizeof salt));
}
"""


def compile_c(source: str, output: pathlib.Path, *flags: str) -> None:
    output.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["gcc", "-xc", "-", "-o", output, *flags], input=source, text=True, check=True)


class OldestGlibcTest(unittest.TestCase):
    def setUp(self) -> None:
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def pack(self, source: str, *flags: str) -> pathlib.Path:
        compile_c(source, self.work / "trouped", *flags)
        wheel = self.work / "wheel"
        server_packages.write_wheel([self.work / "trouped"], [], "1", wheel)
        server_packages.link_libcrypt(self.work)
        binaries = server_packages.add_libraries(wheel, [self.work])
        server_packages.set_search_paths(wheel, binaries)
        server_packages.add_tag(wheel, binaries)
        return wheel

    def assert_rejected(self, source: str, *flags: str) -> None:
        with self.assertRaisesRegex(SystemExit, "needs glibc 2.36"):
            self.pack(source, *flags)

    def test_a_program_with_libcrypt_is_accepted_and_gets_random_salts(self) -> None:
        program = self.pack(PRINTS_A_SALT, "-lcrypt") / "troupe_server/bin/trouped"
        self.assertIn(b"../lib/libcrypt.so", subprocess.check_output(["ldd", program]))
        self.assertNotEqual(subprocess.check_output(program), subprocess.check_output(program))

    def test_a_later_function_in_a_program_is_rejected(self) -> None:
        self.assert_rejected(CALLS_GLIBC_2_36 + MAIN)

    def test_a_later_function_in_a_bundled_library_is_rejected(self) -> None:
        compile_c(CALLS_GLIBC_2_36, self.work / "liblater.so", "-shared", "-fPIC")
        self.assert_rejected(MAIN, f"-L{self.work}", "-llater")

    @unittest.skipUnless(platform.machine() == "x86_64", "older linkers pack them only there")
    def test_packed_relocations_are_rejected(self) -> None:
        self.assert_rejected("int main(void) {}", "-Wl,-z,pack-relative-relocs")


if __name__ == "__main__":
    unittest.main()
