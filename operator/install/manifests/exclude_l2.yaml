# Interfaces excluded from layer 2 announcements: loopback and virtual interfaces of CNIs and runtimes.
apiVersion: v1
kind: ConfigMap
metadata:
  name: metallb-excludel2
  labels:
    app: metallb
data:
  excludel2.yaml: |
    announcedInterfacesToExclude: ["^docker.*", "^cbr.*", "^dummy.*", "^virbr.*", "^lxcbr.*", "^veth.*", "^lo$", "^cali.*", "^tunl.*", "^flannel.*", "^kube-ipvs.*", "^cni.*", "^nodelocaldns.*", "^lxc.*", "^vxlan(-v6)?[.]calico$", "^cilium_.*", "^kube-bridge$", "^kube-dummy-if$", "^antrea-.*", "^ovn-k8s-.*", "^ovn0$", "^(genev|vxlan)_sys_.*", "^weave$"]
