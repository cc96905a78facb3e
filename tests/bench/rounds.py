# SPDX-License-Identifier: Apache-2.0
"""Prints the median of many short rounds with its error.

The speed of a machine drifts, so two variants are compared within each round, and the median is taken afterwards."""
import json
import math
import statistics
from collections.abc import Sequence


def error_of_median(values: Sequence[float]) -> float:
    """Half the width of the median's 95 % confidence interval, for any distribution.

    The number of values below the true median is binomial, with a standard deviation of sqrt(n) / 2."""
    ordered = sorted(values)
    outside = max(0, math.floor((len(ordered) - 1.96 * math.sqrt(len(ordered)) - 1) / 2))
    return (ordered[-1 - outside] - ordered[outside]) / 2


def emit_median(bench: str, metric: str, unit: str, values: Sequence[float], peer: str, **more: float) -> None:
    print(json.dumps({"bench": bench, "metric": metric, "value": round(statistics.median(values), 3), "unit": unit,
                      "peer": peer, "peer_value": None, "ratio": None, "error": round(error_of_median(values), 3),
                      **{name: round(value, 3) for name, value in more.items()}, "rounds": len(values)}), flush=True)


def emit_pairs(bench: str, metric: str, unit: str, values: Sequence[float], peer: str,
               peer_values: Sequence[float]) -> None:
    ratios = [a / b for a, b in zip(values, peer_values, strict=True)]
    emit_median(bench, metric, unit, values, peer, peer_value=statistics.median(peer_values),
                ratio=statistics.median(ratios), ratio_error=error_of_median(ratios))
