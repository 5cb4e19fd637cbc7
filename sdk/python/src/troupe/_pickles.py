"""Keeps the pickles of earlier releases loadable, which name the private module of each class."""

import sys
from types import ModuleType

_FORMER_MODULES = {
    "_client": ["Observed", "RunEvent", "RunStatus"],
    "_context": ["Address", "Cron", "Every", "Response"],
    "_steps": ["Attempt", "Limit"],
    "_tokens": ["IssuedToken", "Permission"],
    "_values": ["Exact", "Retired"],
}


def add_former_names(package: str) -> None:
    """Call it once the package has all its public classes."""
    for former, names in _FORMER_MODULES.items():
        path = f"{package}.{former}"
        module = sys.modules.setdefault(path, ModuleType(path))
        for name in names:
            setattr(module, name, getattr(sys.modules[package], name))
