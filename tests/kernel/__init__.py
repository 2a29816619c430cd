# SPDX-License-Identifier: Apache-2.0
"""Tests on Debian's stock kernel, which has the IPVS, bonding, VLAN and VRF drivers that test machines often lack."""
