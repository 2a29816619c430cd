"""Tests on Debian's stock kernel, which has the IPVS, bonding, VLAN and VRF drivers that test machines often lack."""
