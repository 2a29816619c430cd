#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Simulates a speaker that starts but never becomes ready.
trap 'exit 0' TERM INT
echo "never ready"
while :; do
    sleep 1 &
    wait $!
done
