"""A fake Kubernetes API server with controllers, for hack/demo. See __main__.py."""
