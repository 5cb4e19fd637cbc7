"""The smallest actor."""

import troupe

app = troupe.App("tally")


@app.actor
class Counter:
    count: int = 0

    @troupe.api
    def add(self, c: troupe.Context, by: int = 1) -> int:
        self.count += by
        return self.count


if __name__ == "__main__":
    app.run()
