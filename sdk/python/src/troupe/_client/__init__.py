"""The clients. `asynchronous` has their logic, and `blocking` runs it on a thread."""
