"""Tests of the release files and the Dockerfile. They compile, so they do not run beside the clusters."""
