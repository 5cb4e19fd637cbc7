"""Decodes variables and files as troupectl does, and rereads files that may be replaced."""

import contextlib
import os
import re
import time
from collections.abc import Callable
from pathlib import Path
from typing import Generic, TypeVar

T = TypeVar("T")
_REREAD_SECONDS = 1.0


def plain(value: str) -> str:
    """Without the byte order mark and the final line endings that a file leaves in a variable."""
    return value.removeprefix("\ufeff").rstrip("\r\n")


def decode(content: bytes) -> str:
    """UTF-8, with or without a byte order mark. An error repeats none of it."""
    if b"\0" not in content:  # Valid, but only ASCII in a wider encoding has it.
        with contextlib.suppress(UnicodeError):
            return content.decode("utf-8-sig")
    raise ValueError("is not UTF-8 text; save it as UTF-8")


def first_line(content: bytes) -> str:
    """Of a secret's file."""
    if line := re.split("[\r\n]", decode(content), maxsplit=1)[0]:
        return line
    raise ValueError("the first line is empty")


class WatchedFile(Generic[T]):
    """While the file is missing or invalid, as when it is being written, its last value stays in
    use. A pipe is not read again. `parse` raises ValueError or OSError."""

    def __init__(self, path: str | os.PathLike[str], parse: Callable[[bytes], T]) -> None:
        self._path = Path(path).absolute()
        self._parse = parse
        try:
            self._content = self._path.read_bytes()
            self._value = parse(self._content)
        except ValueError as error:
            raise ValueError(f"{path}: {error}") from None
        self._read_at = time.monotonic()

    def current(self) -> T:
        """At most a second old."""
        return self._value if time.monotonic() - self._read_at < _REREAD_SECONDS else self.reread()

    def reread(self) -> T:
        self._read_at = time.monotonic()
        try:
            if self._path.is_file() and (content := self._path.read_bytes()) != self._content:
                self._value, self._content = self._parse(content), content
        except (OSError, ValueError):
            pass
        return self._value
