"""Tests of the release files and the Dockerfile. They compile, so hack/test runs them at idle CPU priority."""
