#!/usr/bin/env bash
# Executes the `sh` blocks of the README and the manual on test hosts, and times the first cluster.
# Needs root. tests/hosts/README.md says how to write such a block.
#   scripts/run_readme.sh [--list] [PAGE]...    PAGE: a Markdown file; by default, all of them
set -euo pipefail
exec python3 -B "$(dirname "$0")/../tests/hosts/run_manual.py" "$@"
