# SPDX-License-Identifier: Apache-2.0
"""A short pass through the main job, on the real API server. It is the only cluster test of the default run."""
