#!/usr/bin/env bash
# Installs what is missing, builds, runs the tests, and prints the time of each phase.
#   scripts/test.sh          the ci tier; it needs root or sudo
#   scripts/test.sh --unit   the unit tests that need neither root nor /dev/fuse
#   scripts/test.sh --full   also the long suites and a sanitized cluster, unless they have passed
#   scripts/test.sh --nightly  also the other sanitized suites, long seed runs and measurements
#   scripts/test.sh --help   how to run a part
set -euo pipefail
cd "$(dirname "$0")/.."

# The runner is written in Python. It counts the time of this step as a part of its first phase.
command -v python3 >/dev/null || scripts/install_packages.sh --runtime
CAIRN_SECONDS_BEFORE=$SECONDS PYTHONPATH=scripts exec python3 -B -m test_runner "$@"
