"""Converts values to and from the JSON that the cluster stores. Start with `codecs`."""
