# SPDX-License-Identifier: Apache-2.0
"""The output format of hack/bench."""

import json
import statistics


def print_result(bench, metric, unit, values):
    """Prints the median and the range of `values` as one JSON object."""
    numbers = {"value": statistics.median(values), "min": min(values), "max": max(values)}
    rounded = {key: round(number, 4) for key, number in numbers.items()}
    print(json.dumps({"bench": bench, "metric": metric, "unit": unit, "runs": len(values), **rounded}), flush=True)
