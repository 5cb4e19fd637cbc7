"""The workflow engine of the app versions from before 0.3.0. No new version can use it.

A run is an ordinary actor that keeps its journal in one field, and replays its function for every
result. Only an ordinary turn of a run or of a step's actor imports this package.
"""
