"""A minimal substitute for kube-proxy, used by hack/demo.

It DNATs each connection to a random ready endpoint and masquerades it. Session affinity is not supported, and
externalTrafficPolicy only limits a NodePort to the node's own endpoints.
"""

import asyncio
import logging

from . import kube

LOG = logging.getLogger("proxy")
COALESCE_S = 0.02
SERVICE_LABEL = "kubernetes.io/service-name"
# The table is replaced atomically; conntrack preserves open connections.
# The speaker recognizes a supported proxy by the names of this table and its first chain.
TABLE = """
table {family} kube-proxy
delete table {family} kube-proxy
table {family} kube-proxy {{
	chain services {{
{rules}
	}}
	chain before {{
		type nat hook prerouting priority dstnat; policy accept
		jump services
	}}
	chain out {{
		type nat hook output priority -100; policy accept
		jump services
	}}
	chain after {{
		type nat hook postrouting priority srcnat; policy accept
		ct status dnat masquerade
	}}
}}
"""


def addresses_of(service):
    """Returns a Service's cluster IPs and load balancer IPs."""
    spec = service["spec"]
    ingress = ((service.get("status") or {}).get("loadBalancer") or {}).get("ingress") or []
    cluster = spec.get("clusterIPs") or [spec.get("clusterIP") or "None"]
    return [ip for ip in cluster if ip != "None"] + [item["ip"] for item in ingress if item.get("ip")]


def rule(address, number, port, targets):
    family = "ip6" if ":" in address else "ip"
    protocol = (port.get("protocol") or "TCP").lower()
    choices = ", ".join(f"{index} : {ip} . {at}" for index, (ip, at) in enumerate(targets))
    match = f"{family} daddr {address} {protocol} dport {number}"
    return f"\t\t{match} dnat {family} to numgen random mod {len(targets)} map {{ {choices} }}"


class ServiceProxy:
    """Syncs the node's rules with Services and EndpointSlices. `node` has the fields of a NodePlan."""

    def __init__(self, client, node):
        self._node = node
        self._dirty = asyncio.Event()
        self._services = kube.Informer(client, "/api/v1/services", self._on_change)
        self._slices = kube.Informer(client, "/apis/discovery.k8s.io/v1/endpointslices", self._on_change)
        self.informers = [self._services, self._slices]  # the node agent runs these informers

    def _on_change(self, _event, _obj):
        self._dirty.set()

    async def run(self):
        while True:
            await self._dirty.wait()
            await asyncio.sleep(COALESCE_S)
            self._dirty.clear()
            tables = (TABLE.format(family=family, rules="\n".join(self._rules(family))) for family in ("ip", "ip6"))
            await self._load("".join(tables))

    @staticmethod
    async def _load(text):
        process = await asyncio.create_subprocess_exec(
            "nft", "-f", "-", stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT
        )
        output, _ = await process.communicate(text.encode())
        if process.returncode != 0:
            LOG.error("nft: %s", output.decode()[:2000])

    def _rules(self, family):
        address_type, node_ip = ("IPv6", self._node["ip6"]) if family == "ip6" else ("IPv4", self._node["ip4"])
        for key, service in self._services.objects.items():
            addresses = [address for address in addresses_of(service) if (":" in address) == (family == "ip6")]
            local = service["spec"].get("externalTrafficPolicy") == "Local"
            for port in service["spec"].get("ports") or []:
                if targets := self._targets(key, port, address_type):
                    yield from (rule(address, port["port"], port, targets) for address in addresses)
                if port.get("nodePort") and (targets := self._targets(key, port, address_type, local)):
                    yield rule(node_ip, port["nodePort"], port, targets)

    def _targets(self, key, service_port, address_type, local=False):
        """Returns (pod IP, port) for each ready endpoint of a Service's port; with `local`, only for those on this node."""
        return [
            (address, port["port"])
            for (namespace, _), item in self._slices.objects.items()
            if (namespace, (item["metadata"].get("labels") or {}).get(SERVICE_LABEL)) == key
            and item["addressType"] == address_type
            for port in item.get("ports") or []
            if (port.get("name") or "") == (service_port.get("name") or "")
            for endpoint in item.get("endpoints") or []
            if (endpoint.get("conditions") or {}).get("ready") is not False
            if not local or endpoint.get("nodeName") == self._node["name"]
            for address in endpoint["addresses"]
        ]
