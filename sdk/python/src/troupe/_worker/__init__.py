"""Fetches turns from the cluster and runs their handlers. Start with `worker`."""
