"""A token bucket for each key, which needs no timer."""

from datetime import datetime, timedelta

import troupe

app = troupe.App("limits")

CAPACITY = 10
REFILL = timedelta(seconds=6)  # of one token


@app.actor(expiry=CAPACITY * REFILL)
class Bucket:
    full_at: datetime

    @troupe.api
    def admit(self, c: troupe.Context) -> timedelta:
        full_at = max(self.full_at, c.now) + REFILL
        wait = full_at - c.now - CAPACITY * REFILL
        if wait > timedelta(0):
            return wait
        self.full_at = full_at
        return timedelta(0)


if __name__ == "__main__":
    app.run()
