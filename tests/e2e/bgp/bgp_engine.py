# SPDX-License-Identifier: Apache-2.0
"""The fixture for tests of the standalone BGP engine."""


import pytest

from tests.support.bgp.matrix import Matrix

EBGP = [("ebgp", "v4", "plain")]


@pytest.fixture(name="lab")
def lab_fixture(request):
    """Yields a function that starts a router for a single BGP session. The function returns the test network (a Matrix)
    and that session's parameters (its only cell).
    """
    matrices = []

    def create(kind="frr", cells=EBGP, start=True, **kwargs):
        matrix = Matrix(kind, cells, **kwargs)
        matrices.append(matrix)
        if start:
            matrix.router.start()
        return matrix, matrix.cells[0]

    yield create
    for matrix in matrices:
        matrix.close()
