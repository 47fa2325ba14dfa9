#!/usr/bin/env bash
# Runs the soak test in namespaces of its own, with the programs in $CAIRN_BIN. Needs root.
#   tests/team/run.sh [--minutes N] [--seed N] [--help]
set -euo pipefail
source=$(realpath "$(dirname "$0")/../..")
export PYTHONPATH=$source/tests/cluster
soak=(python3 -B "$source/tests/team/team_test.py" "$@")
case ${1:-} in
  -h | --help) exec "${soak[@]}" ;;
  *) exec "$source/scripts/isolated.sh" "${soak[@]}" ;;
esac
