#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# While hack/deps runs apt, this directory comes first in the PATH of the packages' maintainer scripts.
# No service is started, stopped or restarted.
exit 0
