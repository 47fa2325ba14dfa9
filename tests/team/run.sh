#!/usr/bin/env bash
# Runs the soak test in namespaces of its own, with the programs in $CAIRN_BIN. Needs root.
#   tests/team/run.sh [--minutes N] [--seed N] [--help]
set -euo pipefail
source=$(realpath "$(dirname "$0")/../..")
PYTHONPATH=$source/tests/cluster exec "$source/scripts/isolated.sh" \
  python3 -B "$source/tests/team/team_test.py" "$@"
