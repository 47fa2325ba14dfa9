#!/usr/bin/env bash
# Runs one suite of this folder, or some of its cases.
#   tests/cluster/run.sh SUITE [CASE...]    SUITE: such as smoke, for commands/smoke_test.py
set -euo pipefail
here=$(realpath "$(dirname "$0")")

scripts=("$here"/*/"${1:-}_test.py")
if [ ! -f "${scripts[0]}" ]; then
  echo "usage: $0 SUITE [CASE...], where SUITE is one of:" >&2
  basename --suffix _test.py "$here"/*/*_test.py | sort | fmt >&2
  exit 2
fi
PYTHONPATH=$here PYTHONDONTWRITEBYTECODE=1 exec python3 "${scripts[0]}" "${@:2}"
