#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Registers a new init script as disabled. update-rc.d does not change the links of a script that already has some.
if [ "${2:-}" = defaults ]; then set -- "$1" defaults-disabled; fi
exec /usr/sbin/update-rc.d "$@"
