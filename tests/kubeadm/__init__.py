# SPDX-License-Identifier: Apache-2.0
"""A kubeadm cluster in Linux namespaces, with real kubelet, containerd, runc and kube-proxy, and default timers.

    from tests.kubeadm.cluster import KubeadmCluster

    with KubeadmCluster(nodes=3) as cluster:
        cluster.import_image("build/metallb-c-0.1.0/metallb-c-image-0.1.0.tar")
        cluster.shell("kubectl apply -f build/metallb-c-0.1.0/metallb-c.yaml")
        cluster.node(2).power_off()

`python3 -m tests.kubeadm` opens a shell on such a cluster. It requires root and about 3 GB of memory.

The LAN is not connected to the host, so every cluster can use the addresses of the documentation:

    router   192.168.1.1    192.0.2.1     the nodes' default gateway; forwards nothing
    client   192.168.1.2                  runs kubectl, helm and curl
    nodeN    192.168.1.1N   192.0.2.1N    node1 is the control plane; pods are in 10.244.N.0/24

Differences from a production cluster: there is no registry and no DNS, etcd runs outside of a pod, the scheduler and the
controller manager run without leader election, and the cgroup driver is cgroupfs. images.py lists the preloaded images.
"""
