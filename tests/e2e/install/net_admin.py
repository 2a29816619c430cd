# SPDX-License-Identifier: Apache-2.0
"""ValidatingAdmissionPolicies about the speakers' capabilities."""

import contextlib

from tests.cluster import workloads
from tests.cluster.api import path_of
from tests.cluster.kube import ApiError
from tests.e2e.lab import SYSTEM

MESSAGE = "violates rule 17"  # names no capability, so that only a dry run can find the cause


@contextlib.contextmanager
def denied(cluster, capability, kind="Pod"):
    """Denies the Pods or DaemonSets with a container that adds the capability."""
    api, meta = "admissionregistration.k8s.io/v1", {"name": f"no-{capability.lower().replace('_', '-')}"}
    spec, operations = ("object.spec", ["CREATE"]) if kind == "Pod" else ("object.spec.template.spec", ["CREATE", "UPDATE"])
    rule = {"apiGroups": ["*"], "apiVersions": ["v1"], "operations": operations, "resources": [f"{kind.lower()}s"]}
    test = f"{spec}.containers.all(c, !('{capability}' in c.?securityContext.?capabilities.?add.orValue([])))"
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": test, "message": MESSAGE}]}
    objects = [{"apiVersion": api, "kind": "ValidatingAdmissionPolicy", "metadata": meta, "spec": policy},
               {"apiVersion": api, "kind": "ValidatingAdmissionPolicyBinding", "metadata": meta,
                "spec": {"policyName": meta["name"], "validationActions": ["Deny"]}}]
    daemon_set = workloads.daemon_set("probe", securityContext={"capabilities": {"add": [capability]}})
    probe = {**(daemon_set["spec"]["template"] if kind == "Pod" else daemon_set), "metadata": {"name": "probe"}}

    def is_denied():
        try:
            cluster.api.request("POST", path_of(kind, namespace=SYSTEM) + "?dryRun=All", probe)
        except ApiError as error:
            return meta["name"] in str(error)
        return False

    cluster.apply(*objects)
    try:
        cluster.wait_for(is_denied, 30, "the policy")
        yield
    finally:
        cluster.kubectl("delete", "validatingadmissionpolicybinding,validatingadmissionpolicy", meta["name"])
    cluster.wait_for(lambda: not is_denied(), 30, "the removal of the policy")
