"""The worker of upgrade_test.py. It uses only what the SDK of the previous release has."""

import dataclasses
import os
from datetime import timedelta

import troupe

app = troupe.App("trips", version=int(os.environ["APP_VERSION"]), shards=2)


@app.actor(name="ledger")
class Ledger:
    count: int = 0

    @troupe.api
    def add(self, c: troupe.Context, by: int) -> int:
        if by < 0:
            raise troupe.Reject("negative")
        self.count += by
        return self.count


@dataclasses.dataclass
class Go:
    ok: bool = False


def act(run: str, step: str) -> None:
    attempt = troupe.attempt()
    os.write(1, f"attempt {run} {step} {attempt.key}\n".encode())
    if step == "charge" and attempt.number == 1:
        raise ConnectionError("no response")


@app.workflow(signals=[Go], cancellation="strict")
async def trip(w: troupe.Workflow) -> None:
    limit = troupe.Limit("seats", 2)
    limited = w.options(limit=limit)
    retried = w.options(limit=limit, retry_delay_min=timedelta(milliseconds=20))
    await limited.step("reserve", act, w.key, "reserve").undo(act, w.key, "release")
    await retried.step("charge", act, w.key, "charge")
    if not (await w.signal(Go)).ok:
        raise troupe.StepFailed("not approved")
    await w.call(Ledger, w.key, Ledger.add, 10)
    await limited.step("mail", act, w.key, "mail")


app.run()
