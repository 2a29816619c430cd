# SPDX-License-Identifier: Apache-2.0
"""Python tests and the test clusters."""
