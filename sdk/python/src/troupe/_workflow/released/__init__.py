"""The workflow engine of the app versions from before 0.3.0. No new version can use it.

A run is an ordinary actor that keeps its journal in one field, and replays its function for every
result. Only an ordinary turn of a run or of a step's actor imports this package.

Messages call it "an SDK's own engine". The TypeScript SDK has the same one. It holds 1,000 steps
and about 1 MiB, and needs a worker for `status`. It has no undo steps, limits, cancellation rules,
`asyncio` tools, `terminate`, `retry`, progress, other runs, `keep_runs` or `w.shielded`. Its steps
have no `timeout`, `at_most_once`, `cancel` or `cleanup`. An error of a class in `rejects` arrives
as a plain StepFailed, and in Python that class must be a subclass of Reject.

When an app's version is raised, unfinished runs end on the engine that started them. Children and
signals work across the two. Simulate the workflows first, because the server's engine differs:

- An invalid start or signal gets 400 only while a worker is connected. Otherwise the start fails
  its run, and the signal becomes a dead letter.
- A run is stuck if its result is too large, or if a changed type would drop a recorded field. Its
  pending effects then get no attempts until it is resumed.
- `restart` waits for pending effects.
- In Python, the exit code of `with` and `finally` does not run at every wait, so such a block must
  not hold a lock across one. Steps must start in a fixed order. The journal keeps an input or
  signal as it was sent, even if a validator hides a secret.
- In TypeScript, an exception of a branch that is neither awaited nor caught makes the run stuck,
  and an uncaught error of `Promise.any` fails it. A signal step that loses a `Promise.race`
  consumes nothing.
"""
