"""The workflow tests of the SDKs' conformance test, against the C++ app of conformance_app.hpp."""

import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "sdk"))

from conformance import load_tests  # noqa: E402, F401  (unittest calls it)
