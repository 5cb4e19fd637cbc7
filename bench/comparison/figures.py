"""figures: named results with one value per round, and the targets for their medians."""

import statistics


def shown(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 or value == int(value) else f"{value:.3g}"


class Figures:
    def __init__(self) -> None:
        self.rounds: dict[str, list[float]] = {}
        self.bounds: dict[str, tuple[float | None, float | None]] = {}

    def add(self, name: str, value: float, at_least: float | None = None,
            at_most: float | None = None) -> None:
        self.rounds.setdefault(name, []).append(value)
        self.bounds[name] = (at_least, at_most)

    def line(self, name: str) -> str:
        values = self.rounds[name]
        median = statistics.median(values)
        text = f"{name}: {shown(median)}"
        if len(values) > 1:
            text += f" ({shown(min(values))} .. {shown(max(values))})"
        low, high = self.bounds[name]
        if low is not None:
            text += f"; target >= {low:g}, {'met' if median >= low else 'MISSED'}"
        if high is not None:
            text += f"; target <= {high:g}, {'met' if median <= high else 'MISSED'}"
        return text

    def as_text(self) -> str:
        return "\n".join(map(self.line, self.rounds))
