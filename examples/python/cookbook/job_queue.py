"""A queue whose jobs return unless their consumer finishes them in time."""

from dataclasses import dataclass
from datetime import timedelta

import troupe

app = troupe.App("jobs")


@dataclass
class Job:
    id: int
    task: str


@app.actor
class Queue:
    submitted: int = 0
    waiting: troupe.Table[int, str]

    @troupe.api
    def submit(self, c: troupe.Context, task: str) -> int:
        self.submitted += 1
        self.waiting.put(self.submitted, task)
        return self.submitted

    @troupe.api
    def claim(self, c: troupe.Context) -> Job | None:
        if not (oldest := self.waiting.scan(limit=1)):
            return None
        job = Job(*oldest[0])
        self.waiting.erase(job.id)
        c.set_timer(str(job.id), timedelta(minutes=5), Queue.requeue, job)
        return job

    @troupe.api
    def finish(self, c: troupe.Context, id: int) -> None:
        c.cancel_timer(str(id))
        self.waiting.erase(id)  # in case it was requeued

    @troupe.internal
    def requeue(self, c: troupe.Context, job: Job) -> None:
        self.waiting.put(job.id, job.task)


if __name__ == "__main__":
    app.run()
