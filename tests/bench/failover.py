"""Measures how long requests fail after each fault of tests/e2e/failover_cases.py, with a resolution of 0.1 s.

The layer 2 value is the longest outage of several VIPs: IPv4 and IPv6 on two networks, and both traffic policies. The BGP
router uses BFD. The first rows are power-offs on the kubeadm cluster, with the data plane, with markPodsNotReady and with
neither: the failed requests within 70 s, and the start of the last failed request.
The last rows need the data plane.
"""

import json

from tests.e2e import failover_bed
from tests.e2e.dataplane import set_data_plane
from tests.e2e.failover_cases import DATA_PLANE_FAULTS, FAULTS
from tests.kubeadm import node_loss


def measure(bed, faults):
    for fault in faults:
        with bed.suffer(fault) as outages:
            for mode, routed in ("layer 2", False), ("BGP", True):
                values = [round(seconds, 1) for path, seconds in outages.items() if bool(path.router) == routed]
                entry = {"bench": "failover", "metric": f"{fault.name}: {mode}", "unit": "s", "runs": 1}
                print(json.dumps({**entry, "value": max(values), "min": min(values), "max": max(values)}), flush=True)


def main():
    node_loss.main()
    with failover_bed.create() as bed:
        measure(bed, FAULTS)
        set_data_plane(bed.cluster, True)
        measure(bed, DATA_PLANE_FAULTS)


if __name__ == "__main__":
    main()
