"""levelling: judges whether a resource has stopped growing. Independent of how it is measured."""

from collections.abc import Sequence

TOLERANCE = 1.1
# Growth by this much is noise, however small the value is.
NOISE = {"memory MiB": 8, "descriptors": 8, "threads": 4, "rows": 200, "log entries": 500}
# A node keeps four segments of 64 MiB without reclaiming any, and a light load takes hours to fill
# them. It writes a fifth, and deletes files a little later.
BOUNDS = {"log MiB": 6 * 64}


def peaks(samples: Sequence[float]) -> list[float]:
    """Of each third. Peaks do not depend on when a log was compacted or garbage was collected."""
    count = len(samples)
    return [max(samples[count * third // 3:count * (third + 1) // 3]) for third in range(3)]


def levels_off(measure: str, samples: Sequence[float]) -> bool:
    """The first third is the warm-up."""
    _, middle, last = peaks(samples)
    return last <= max(middle * TOLERANCE, middle + NOISE.get(measure, 0), BOUNDS.get(measure, 0))
