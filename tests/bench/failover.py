"""Measures how long HTTP requests fail after each fault of tests/e2e/failover_cases.py, with a resolution of 0.1 s.

The layer 2 value is the longest outage of five VIPs: IPv4 and IPv6 on two networks, and one with policy Local. The BGP router uses BFD.
The first rows are power-offs on the kubeadm cluster, with and without the data plane: the failed requests within 70 s,
and the start of the last failed request.
"""

import json

from tests.e2e import failover_bed
from tests.e2e.failover_cases import FAULTS
from tests.kubeadm import node_loss


def main():
    node_loss.main()
    with failover_bed.create() as bed:
        for fault in FAULTS:
            with bed.suffer(fault) as outages:
                for mode, paths in ("layer 2", bed.layer2), ("BGP", [bed.bfd]):
                    values = [round(outages[path], 1) for path in paths]
                    entry = {"bench": "failover", "metric": f"{fault.name}: {mode}", "unit": "s", "runs": 1}
                    print(json.dumps({**entry, "value": max(values), "min": min(values), "max": max(values)}), flush=True)


if __name__ == "__main__":
    main()
