# SPDX-License-Identifier: Apache-2.0
"""The matrix of everyday events: what each kind of client sees of each event, for each kind of Service.

clients.py and events.py each have a table, stage.py builds the cluster and measures one event, and cells.py compares the results.
hack/compare runs the matrix for three columns, and tests/e2e/matrix checks the column of our defaults.
"""
