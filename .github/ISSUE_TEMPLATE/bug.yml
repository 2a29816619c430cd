name: Bug
description: Something does not work as the documentation says
body:
  - type: markdown
    attributes:
      value: |
        Do not report vulnerabilities here. Use "Report a vulnerability" on the Security tab.
        If a Service stays pending or its IP is unreachable, see docs/how-to/troubleshooting.md first.
  - type: textarea
    id: what
    attributes:
      label: What happens, and what did you expect?
      description: Include steps to reproduce the problem, if possible.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: metallb-c (`kubectl metallb --version`), Kubernetes, CNI plugin, kube-proxy mode and, for BGP, the router.
    validations:
      required: true
  - type: textarea
    id: why
    attributes:
      label: Diagnostic output
      description: The output of `kubectl metallb why SERVICE -n NAMESPACE` and `kubectl metallb doctor`.
      render: text
  - type: textarea
    id: attachments
    attributes:
      label: Status and logs
      description: >-
        Attach the output of `kubectl metallb status --all -o json`, `kubectl metallb doctor -o json`,
        `kubectl -n metallb-system logs -l component=controller --prefix --tail=5000` and
        `kubectl -n metallb-system logs -l component=speaker --prefix --tail=5000`.
        The output contains your cluster's names and IP addresses, so review it first.
