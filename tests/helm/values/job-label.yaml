# Expected: targets have job="metallb", and the account may discover pods in the namespace.
prometheus: {serviceAccount: scraper, namespace: watch, podMonitor: {enabled: true}}
