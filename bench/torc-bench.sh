#!/bin/sh
# SPDX-License-Identifier: BSD-3-Clause
#
# torc bench under the name that scripts may know: build/bench/torc-bench.
here=$(dirname "$0")
exec "$here/../tools/torc" bench "$@"
