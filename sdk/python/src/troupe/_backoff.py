"""The pause before a retry."""

import random

# Not the global generator, which the user's code may seed.
_random = random.SystemRandom()


def pause_ms(attempts: int, least_ms: int, most_ms: int, has_jitter: bool) -> int:
    """Doubles with each attempt. Jitter changes it by up to half, within the same bounds, so that
    work that has failed together does not return together."""
    nominal_ms = min(most_ms, least_ms << min(attempts - 1, 32))
    if not has_jitter:
        return nominal_ms
    return _random.randint(max(least_ms, nominal_ms // 2), min(most_ms, nominal_ms * 3 // 2))
