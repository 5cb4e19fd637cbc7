"""The workflow engine of earlier releases, for the runs that started on it. It gets no features.

A run is an ordinary actor that keeps its journal in one field, and replays its function for every
result. Only an ordinary turn of a run or of a step's actor imports this package.
"""
