"""Live runs, as in docs/specification/worker-protocol.md#live-runs: the server keeps a run's
journal, and the worker keeps its function alive between steps.

`runs` holds a worker's runs, and `run` speaks the protocol for one. `function` runs its function
on the event loop in `loop`, against the records in `journal`. `executions` runs the attempts.
Read `function` first.
"""
