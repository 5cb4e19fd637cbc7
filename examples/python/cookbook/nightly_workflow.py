"""A workflow that runs every night."""

import troupe

app = troupe.App("reports")


@app.workflow
async def report(w: troupe.Workflow) -> None:
    await w.step("mail", print, "mailing the report")


@app.actor
class Scheduler:
    @troupe.internal
    def begin(self, c: troupe.Context) -> None:
        c.set_timer("nightly", troupe.Cron("0 2 * * *"), Scheduler.fire)

    @troupe.internal
    def fire(self, c: troupe.Context) -> None:
        c.start_again(report, "nightly")


app.on_start(Scheduler, "main", Scheduler.begin)

if __name__ == "__main__":
    app.run()
