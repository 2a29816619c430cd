# SPDX-License-Identifier: Apache-2.0
"""Writes many objects straight to etcd, which is far faster than creating them through the API server."""

import base64
import contextlib
import http.client
import json
import uuid

BATCH = 100  # etcd limits the operations of a transaction


def encode(text):
    return base64.b64encode(text.encode()).decode()


def etcd(cluster, path, bodies):
    """Posts each body to etcd's JSON gateway, and returns the last response."""

    def post():
        connection = http.client.HTTPConnection("127.0.0.1", 2379)
        for body in bodies:
            connection.request("POST", path, json.dumps(body))
            response = connection.getresponse()
            text = response.read()
            assert response.status == 200, text
        return json.loads(text)

    return cluster.control.call(post)


def _apply(cluster, operations):
    with cluster.control_plane.api_stopped():
        etcd(cluster, "/v3/kv/txn", [{"success": operations[i : i + BATCH]} for i in range(0, len(operations), BATCH)])


def store(cluster, objects):
    """Stores {key below /registry/: object} with new UIDs, and restarts the API server."""
    puts = []
    for key, obj in objects.items():
        value = json.dumps({**obj, "metadata": {**obj["metadata"], "uid": str(uuid.uuid4())}})
        puts.append({"request_put": {"key": encode("/registry/" + key), "value": encode(value)}})
    _apply(cluster, puts)


@contextlib.contextmanager
def stored(cluster, objects):
    """Like store(), and deletes the objects after the block."""
    store(cluster, objects)
    try:
        yield
    finally:
        _apply(cluster, [{"request_delete_range": {"key": encode("/registry/" + key)}} for key in objects])
