"""What `w.run` promises: an attempt sees the workflow's variables as they were at the call.

Released programs rely on that, so this code stays, and gets only corrections. Unlike the rest of a
worker, it reads closures, stacks and bytecode. Only `w.run`, the earlier form of `undo` and their
records import it.
"""
