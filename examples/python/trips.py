"""Books a flight and a hotel, has an expensive trip approved, and undoes it all if that fails."""

import os
from dataclasses import dataclass
from datetime import timedelta

import aiohttp

import troupe

app = troupe.App("trips")


async def agency(action: str, what: str) -> str:
    """Calls the service at AGENCY_URL. Any exception but Reject is retried."""
    url = f"{os.environ['AGENCY_URL']}/{action}"
    headers = {"Idempotency-Key": troupe.attempt().key}
    async with aiohttp.request("POST", url, data=what, headers=headers) as response:
        if response.status == 422:
            raise troupe.Reject(await response.text())
        response.raise_for_status()
        return await response.text()


@dataclass
class Approve:
    ok: bool


@app.workflow(signals=[Approve])
async def booking(w: troupe.Workflow, guest: str, cents: int) -> str:
    for what in (f"flight for {guest}", f"hotel for {guest}"):
        await w.step("reserve", agency, "reserve", what).undo(agency, "release", what)
    if cents > 100_000:
        _, decision = await w.race(person=w.signal(Approve), late=w.sleep(timedelta(hours=48)))
        if decision is None or not decision.ok:
            raise troupe.StepFailed("not approved")
    bill = f"{cents} from {guest}"
    await w.step("charge", agency, "charge", bill).undo(agency, "refund", bill)
    return "booked"


if __name__ == "__main__":
    app.run()
