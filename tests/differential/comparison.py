"""Compares two JSON values field by field. Independent of servers and protocols."""

import fnmatch
import re
from typing import Any, NamedTuple


class Difference(NamedTuple):
    path: str  # "body.data.hosts.weight": list indexes are left out
    nacos: Any
    troupe: Any


def matches(path, patterns):
    """The first pattern that names the field or one that contains it; None if there is none."""
    return next((each for each in patterns
                 if fnmatch.fnmatchcase(path, each) or fnmatch.fnmatchcase(path, each + ".*")),
                None)


def shape(value):
    """What remains to compare of a time or an id: its type, and the layout of a text."""
    if isinstance(value, str):
        return re.sub(r"\d+", "0", value)
    return "number" if isinstance(value, (int, float)) else value


def size(found):
    """How much of Nacos's value differs. Fields that only Troupe has count least."""
    return sum(1 if each.nacos is None else 100 + len(repr(each.nacos)) for each in found)


def differences(nacos, troupe, path="", volatile=(), ordered=False):
    """A null field equals an absent one. Fields in `volatile` are compared by shape."""
    def below(one, other, at):
        return differences(one, other, at, volatile, ordered)

    if isinstance(nacos, dict) and isinstance(troupe, dict):
        return [each for name in {**nacos, **troupe}
                for each in below(nacos.get(name), troupe.get(name), f"{path}.{name}".lstrip("."))]
    if isinstance(nacos, list) and isinstance(troupe, list) and len(nacos) == len(troupe):
        found, left = [], list(troupe)
        for one in nacos:
            candidates = [below(one, other, path) for other in (left[:1] if ordered else left)]
            closest = min(range(len(candidates)), key=lambda i, c=candidates: size(c[i]))
            found += candidates[closest]
            del left[closest]
        return found
    if matches(path, volatile):
        is_same = shape(nacos) == shape(troupe)
    else:
        is_same = nacos == troupe and isinstance(nacos, bool) == isinstance(troupe, bool)
    return [] if is_same else [Difference(path, nacos, troupe)]
