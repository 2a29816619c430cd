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
    id: bundle
    attributes:
      label: Bundle
      description: >-
        Attach the file that `kubectl metallb bundle --mask` writes. It contains configuration, status, Events and logs, but no Secrets.
        IPs are masked but names are not, so review it first. Only an unmasked bundle lets us replay decisions.
