# SPDX-License-Identifier: Apache-2.0
"""Files as users save them. test_cli_manifests.py gives them to the plugin, and test_cli_apply.py to a cluster."""

import json

import yaml

POOL = """\
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: lan, namespace: metallb-system}
spec:
  addresses: [192.0.2.10-192.0.2.20]
"""
SERVICE = """\
apiVersion: v1
kind: Service
metadata:
  name: web
  annotations: {note: x}
spec: {type: LoadBalancer, ports: [{port: 80}]}
"""
BOTH = f"{POOL}---\n{SERVICE}"
POOL_JSON, SERVICE_JSON = (json.dumps(each, indent=2) + "\n" for each in yaml.safe_load_all(BOTH))
ASKS = SERVICE.replace("note: x", 'metallb.io/address-pool: "\U0001f680 é"')  # The plan quotes the name.
ASKS_JSON = json.dumps(yaml.safe_load(ASKS)) + "\n"


def as_list(*items):
    return f'{{"apiVersion": "v1", "kind": "List", "items": [{",".join(items)}]}}'


def service_with(fields):
    return SERVICE.replace("type: LoadBalancer", f"type: LoadBalancer, {fields}")


def with_ranges(text, service=SERVICE):
    return service.replace("note: x", f"service.beta.kubernetes.io/load-balancer-source-ranges: '{text}'")


# Services that only some supported versions of Kubernetes accept.
VERSION_DEPENDENT = {
    "host_bits": with_ranges("192.168.1.5/24", service_with("loadBalancerSourceRanges: [10.0.0.1/8, '2001:db8::1/64']")),
    "zeros": service_with("loadBalancerSourceRanges: [010.0.0.0/08], externalIPs: [192.168.001.5], clusterIP: 10.96.0.09"),
    "mapped": service_with("loadBalancerSourceRanges: ['::ffff:10.0.0.0/104'], externalIPs: ['::ffff:192.168.1.5'], clusterIP: '::ffff:10.96.0.9'"),
    "removed_field": service_with("topologyKeys: ['*']"),
}
ACCEPTED = {
    "utf16": f"\ufeff{POOL}---\n{ASKS}".replace("\n", "\r\n").encode("utf-16-le"),
    "utf16_json_stream": f"\ufeff{POOL_JSON}{ASKS_JSON}".encode("utf-16-be"),
    "bom_in_each_document": f"\ufeff{POOL}---\n\ufeff{SERVICE}",
    "bom_before_json": f"\ufeff{POOL_JSON}{SERVICE_JSON}",
    "latin1": f"# Bürogebäude\n{POOL}---\n{SERVICE.replace('note: x', 'metallb.io/address-pool: büro')}".encode("latin-1"),
    "comment_after_separator": f"--- # pool\n{POOL}...\n---\t#web\n---\n{SERVICE}",
    "block_at_end_of_file": f"{BOTH.replace('  annotations: {note: x}', '')}metadata:\n  name: web\n  annotations:\n"
                            "    metallb.io/address-pool: |\n      lan",
    "merge_key_last": f"{POOL}  autoAssign: true\n  <<: {{autoAssign: false}}\n---\n{SERVICE}",
    "merge_key_first": f"{POOL}  <<: {{autoAssign: false}}\n  autoAssign: true\n---\n{SERVICE}",
    "merge_key_twice": f"{POOL}  <<: {{autoAssign: true}}\n  <<: {{autoAssign: false}}\n---\n{SERVICE}",
    "merge_list": f"{POOL}  <<: [{{autoAssign: false}}, {{autoAssign: true}}]\n---\n{SERVICE}",
    "json_stream": POOL_JSON + SERVICE_JSON,
    "json_stream_without_spaces": POOL_JSON.strip() + "null " + SERVICE_JSON.strip() + POOL_JSON.strip(),
    "json_surrogate_pair": as_list(POOL_JSON, ASKS_JSON),
    "json_lone_surrogate": as_list(POOL_JSON, ASKS_JSON.replace("\\ude80", "")),
    "json_with_tabs_and_escaped_slashes": (POOL_JSON + SERVICE_JSON).replace("  ", "\t").replace("/", "\\/"),
    "json_then_yaml": f"{POOL_JSON}---\n{SERVICE}",
    "json_with_trailing_comma": as_list(POOL_JSON, SERVICE_JSON, ""),
    "flow_yaml": "".join(f"{yaml.safe_dump(each, default_flow_style=True)}---\n" for each in yaml.safe_load_all(BOTH)),
    "null_annotation": BOTH.replace("note: x", "note: null"),
    "null_unknown_field": f"{POOL}  protocol:\n---\n{service_with('topologyKeys: null')}",
    "empty_status": f"{POOL}status: {{}}\n---\n{SERVICE}",  # as from MetalLB's ConfigMap converter
    "invalid_status": f"{POOL}status: {{assignedIPv4: many}}\n---\n{SERVICE}",
    "empty_policy": POOL + "---\n" + service_with("externalTrafficPolicy: '', sessionAffinity: ''"),
    "one_port_twice": BOTH.replace("{port: 80}", "{name: a, port: 53, targetPort: dns-2}, {name: b, port: 53, protocol: UDP, targetPort: 0}"),
    "headless_without_ports": BOTH + "---\n{apiVersion: v1, kind: Service, metadata: {name: h}, spec: {clusterIP: None}}",
    "every_service_field": POOL + "---\n" + service_with(
        "allocateLoadBalancerNodePorts: false, externalIPs: [198.51.100.1], externalTrafficPolicy: Local, ipFamilies: [IPv4], "
        "internalTrafficPolicy: Cluster, ipFamilyPolicy: SingleStack, loadBalancerIP: 192.0.2.12, publishNotReadyAddresses: true, "
        "loadBalancerSourceRanges: [10.0.0.0/8], selector: {a: b}, sessionAffinity: ClientIP, trafficDistribution: PreferClose, "
        "sessionAffinityConfig: {clientIP: {timeoutSeconds: 5}}").replace("{port: 80}", "{port: 80, targetPort: http, appProtocol: h2}"),
}

# The content, the exit status and a part of the message.
REJECTED = {
    "empty": ("", 2, "no objects in"),
    "only_comments": ("# nothing\n---\nnull\n", 2, "no objects in"),
    "empty_list": (as_list(), 2, "no objects in"),
    "null_list": ("apiVersion: v1\nkind: List\nitems:\n", 1, "items: must be a list"),
    "nested_list": (as_list(as_list(POOL_JSON), SERVICE_JSON), 1, "items: must be a list"),
    "list_in_lowercase": (as_list(POOL_JSON).replace("List", "list"), 1, "in a List"),
    "list_with_a_map": ("apiVersion: v1\nkind: List\nitems: {a: b}\n", 1, "items: must be a list"),
    "list_with_a_number": (as_list(POOL_JSON, "1"), 1, "items: must be a list"),
    "list_without_version": (as_list(POOL_JSON).replace('"apiVersion": "v1", ', ""), 1, "no apiVersion"),
    "text_after_separator": (f"{POOL}--- {json.dumps(yaml.safe_load(SERVICE))}\n", 2, "line 6: only a comment can follow"),
    "long_separator": (f"{POOL}----\n{SERVICE}", 2, "line 6: only a comment can follow"),
    "directive": (f"%YAML 1.1\n---\n{POOL}", 2, "line 2: "),
    "bom_after_first_separator": (f"---\n\ufeff{POOL}", 2, "line 2: kubectl cannot read a byte order mark"),
    "latin1_after_bom": (f"\ufeff{POOL}".encode() + "# Büro".encode("latin-1"), 2, "line 6: invalid leading UTF-8 octet"),
    "control_character": (f"{BOTH}# \x1b[0m\n", 2, "line 13: control characters are not allowed"),
    "open_quote": (BOTH.replace("note: x", 'note: "x'), 2, "quoted scalar from line 11"),
    "alias_of_other_document": (BOTH.replace("name: lan", "name: &a lan").replace("note: x", "note: *a"), 2, "line 11: alias"),
    "json_without_comma": (as_list(ASKS_JSON, POOL_JSON.replace('"lan",', '"lan"')), 2, "line 7: invalid JSON"),
    "json_cut_off": (POOL_JSON + SERVICE_JSON + POOL_JSON[:50], 2, "line 32: this JSON value is incomplete"),
    "json_array": (f"[{POOL_JSON}]", 1, "not a Kubernetes object"),
    **{f"group_{name}": (POOL.replace("metallb.io/v1beta1", version), 1, "use apiVersion: metallb.io/v1beta1") for name, version in {
        "omitted": "v1beta1", "alone": "metallb.io", "misspelled": "metalb.io/v1beta1", "capitalized": "MetalLB.io/v1beta1",
        "old": "metallb.universe.tf/v1beta1", "without_domain": "metallb/v1beta1"}.items()},
    "group_and_kind": (POOL.replace("metallb.io", "metalb.io").replace("Address", "Adress"), 1, "there is no kind IPAdressPool"),
    "service_group": (SERVICE.replace("v1", "apps/v1"), 1, "use apiVersion: v1"),
    "service_kind": (SERVICE.replace("Service", "service"), 1, "there is no kind service"),
    "unknown_field": (f"{POOL}  autoassign: false\n", 1, "spec.autoassign: unknown field: did you mean autoAssign?"),
    "unknown_status": (f"{POOL}status: {{free: 1}}\n", 1, "status.free: unknown field"),
    "unknown_metadata": (POOL.replace("name: lan", "name: lan, lables: {a: b}"), 1, "metadata.lables: unknown field"),
    "other_namespace": (POOL.replace("metallb-system", "default"), 1, "must be created in the namespace"),
    "unquoted_annotation": (SERVICE.replace("note: x", "metallb.io/allow-shared-ip: true"), 1, "must be a string"),
    "unquoted_label": ("{apiVersion: v1, kind: Node, metadata: {name: a, labels: {rack: 1}}}", 1, "must be a string"),
    "secret_not_base64": ("{apiVersion: v1, kind: Secret, metadata: {name: a}, data: {password: a-b}}", 1, "not base64"),
    "service_name": (SERVICE.replace("web", "web.site"), 1, "metadata.name"),
    "service_type": (SERVICE.replace("LoadBalancer", "Loadbalancer"), 1, "spec.type"),
    "service_policy": (service_with("externalTrafficPolicy: local"), 1, "spec.externalTrafficPolicy"),
    "service_family": (service_with("ipFamilies: [ipv6]"), 1, "spec.ipFamilies"),
    "service_family_policy": (service_with("ipFamilyPolicy: DualStack"), 1, "spec.ipFamilyPolicy"),
    "service_quoted_port": (SERVICE.replace("80", "'80'"), 1, "spec.ports[0].port"),
}


def save(directory, content):
    path = directory / "input.yaml"
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return path
