"""The intended differences that any request may show."""

from comparison import matches
from session import pick

# Where a failed request carries its text.
ERROR_TEXT = ("body", "body.message", "body.data", "body.error", "body.path", "body.timestamp",
              "body.status")
# Troupe may return these where Nacos does not.
EXTRA_FIELDS = (
    "*.instanceId", "*.instanceIdGenerator", "*.lastId", "*.pageItems.md5", "*.pageItems.type",
    "*.pageItems.extInfo", "*ExtInfo.desc", "*.extInfo.desc", "*.labels.__meta_*",
    "*.responsibleInstanceCount", "*.push*Version")
EMPTY = (None, "", [], {})


def has_failed(response):
    code = pick(response, "body", "code")
    return pick(response, "status") >= 400 or code not in (0, 200, 10200)


def reason(difference, nacos, troupe):
    """The id in docs/nacos/routes.md that covers a difference, or None."""
    if difference.nacos in EMPTY and difference.troupe in EMPTY:
        return "empty-values"
    if pick(nacos, "status") >= 500 and 400 <= pick(troupe, "status") < 500:
        return "client-errors"
    is_text = difference.path in ERROR_TEXT or difference[:2] == ("body.code", None)
    if has_failed(nacos) and has_failed(troupe) and is_text:
        return "error-text"
    if difference.path == "body.message" and not has_failed(nacos) and not has_failed(troupe):
        return "success-text"
    if difference.nacos is None and matches(difference.path, EXTRA_FIELDS):
        return "extra-fields"
    return None
