"""Books a flight and a hotel, has an expensive trip approved, and undoes it all if a step fails."""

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
    made = []
    try:
        for what in ("flight", "hotel"):
            made.append(await w.run("reserve", agency, "reserve", f"{what} for {guest}"))
        if cents > 100_000 and not (await w.signal(Approve).within(timedelta(hours=48))).ok:
            raise troupe.StepFailed("not approved")
        await w.run("charge", agency, "charge", f"{cents} from {guest}")
        return "booked"
    except troupe.StepFailed:  # also after a timeout or a cancellation
        for reservation in made:
            await w.run("release", agency, "release", reservation)
        return "undone"


if __name__ == "__main__":
    app.run()
