"""The test kit that runs the ordinary client and worker in virtual time, in the test's thread.

`simulator` is the child process with the nodes (docs/specification/worker-protocol.md). `world`
takes turns between it and the SDK's event loops. `clients` and `workers` connect the SDK to that
world. `replays` checks that workflows are deterministic. `simulation`, `explorer` and `exports` are
what `troupe.testing` offers.
"""
