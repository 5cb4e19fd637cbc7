"""A job that runs every day."""

import troupe

app = troupe.App("lobby")


@app.actor
class Janitor:
    @troupe.internal
    def begin(self, c: troupe.Context) -> None:
        c.set_timer("daily", troupe.Cron("0 3 * * *"), Janitor.sweep)

    @troupe.internal
    def sweep(self, c: troupe.Context) -> None:
        print("sweeping")


app.on_start(Janitor, "main", Janitor.begin)

if __name__ == "__main__":
    app.run()
