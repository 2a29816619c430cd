# SPDX-License-Identifier: Apache-2.0
"""Tests of the release files and the Dockerfile. These tests build the project, so hack/test runs them at idle CPU
priority.
"""
