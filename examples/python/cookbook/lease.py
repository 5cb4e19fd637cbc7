"""A lock that frees itself unless its holder renews it."""

from datetime import timedelta
from typing import Annotated

from pydantic import Field

import troupe

app = troupe.App("locks")

Owner = Annotated[str, Field(min_length=1)]
Lease = Annotated[timedelta, Field(gt=timedelta(0))]


@app.actor(event=str)
class Lock:
    owner: str = ""  # empty while the lock is free
    token: int = 0  # rises with each new holder

    @troupe.api
    def acquire(self, c: troupe.Context, owner: Owner, lease: Lease) -> int:
        if self.owner:
            raise troupe.Reject(f"held by {self.owner}")
        self.owner = owner
        self.token = max(self.token + 1, int(c.now.timestamp() * 1_000_000))
        c.set_timer("lease", lease, Lock.release, self.token)
        c.publish(owner)
        return self.token

    @troupe.api
    def renew(self, c: troupe.Context, token: int, lease: Lease) -> None:
        self.check(token)
        c.set_timer("lease", lease, Lock.release, token)

    @troupe.api
    def release(self, c: troupe.Context, token: int) -> None:
        self.check(token)
        self.owner = ""
        c.cancel_timer("lease")
        c.publish("")

    def check(self, token: int) -> None:
        if not self.owner or token != self.token:
            raise troupe.Reject("the lease has ended")


if __name__ == "__main__":
    app.run()
