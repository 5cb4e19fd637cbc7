"""The agent's tools. Each runs as a step, so it may do any I/O."""

import logging

import troupe

DOCUMENTS = [
    "Sales grew by 12% in March. Most new orders came from Spain.",
    "Refunds fell to 2% in March. The new packaging breaks less often.",
    "Support replied within an hour in March. Most questions were about refunds.",
    "The Lyon warehouse opened in March. It ships 400 orders a day.",
    "Two engineers joined in March. Both work on the checkout.",
    "Prices will rise in April. Existing orders keep their price.",
]


def search(phrase: str) -> list[str]:
    return [document for document in DOCUMENTS if phrase.lower() in document.lower()]


def email(address: str) -> str:
    # A step may run twice. Give a real mail service this key, so that it ignores the repeat.
    logging.info("email to %s with the key %s", address, troupe.attempt().key)
    return f"Sent to {address}."
