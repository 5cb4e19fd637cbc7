"""A subscription that is charged every month until it is cancelled or its card is declined."""

from datetime import timedelta

import troupe

app = troupe.App("billing")
MONTH = timedelta(days=30)


def charge(customer: str, cents: int) -> None:
    print("charge", customer, cents, troupe.attempt().key, flush=True)  # may repeat, with this key


@app.workflow
async def subscription(w: troupe.Workflow, cents: int) -> str:
    due = w.now
    while True:
        try:
            await w.step("charge", charge, w.key, cents)
        except troupe.StepFailed:
            return "declined"
        due += MONTH
        await w.sleep(due)


if __name__ == "__main__":
    app.run()
