"""Runs stage.py from .pyc files, without the sources of the interpreter or the SDK."""

import importlib.util
import os
import py_compile
import shutil
import sys
from pathlib import Path

folder = Path(sys.argv[1]) / "pyc"
shutil.rmtree(folder, ignore_errors=True)
sdk = Path(importlib.util.find_spec("troupe").origin).parent
for sources, target in [(Path(__file__).parent, folder), (sdk, folder / "troupe")]:
    for source in sources.rglob("*.py"):
        missing = target / source.relative_to(sources)
        py_compile.compile(str(source), cfile=f"{missing}c", dfile=str(missing), doraise=True)
os.execv(sys.executable, [sys.executable, folder / "stage.pyc"])
