# SPDX-License-Identifier: Apache-2.0
"""End-to-end tests: the product on a cluster, installed from its manifests with kubectl and tested with real traffic."""
