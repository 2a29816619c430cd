# SPDX-License-Identifier: Apache-2.0
"""The comparison with MetalLB behind hack/compare.

site.py installs either system on a new lightweight cluster, scenarios.py measures it, and report.py turns the results into tables.
"""
