"""Seats that a guest can hold for a limited time."""

from datetime import timedelta

import troupe

app = troupe.App("theatre")


@app.actor
class Seat:
    guest: str = ""

    @troupe.api
    def hold(self, c: troupe.Context, guest: str, seconds: int = 600) -> str:
        if self.guest:
            raise troupe.Reject(f"held by {self.guest}")
        self.guest = guest
        c.set_timer("expiry", timedelta(seconds=seconds), Seat.release)
        c.send(Hall, "main", Hall.count, change=1)
        return f"{c.key} is yours"

    @troupe.internal
    def release(self, c: troupe.Context) -> None:
        c.send(Hall, "main", Hall.count, change=-1)
        c.destroy()


@app.actor
class Hall:
    held: int = 0

    @troupe.internal
    def count(self, c: troupe.Context, change: int) -> None:
        self.held += change

    @troupe.query
    def show(self, c: troupe.Context) -> int:
        return self.held


if __name__ == "__main__":
    app.run()  # connects to TROUPE_ENDPOINTS, by default the nodes of ./run
