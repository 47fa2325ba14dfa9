#!/usr/bin/env bash
# Prints the files that are linted and formatted: all that scripts/older_files.txt does not list. It
# needs no git.
#   scripts/new_files.sh PATTERN    PATTERN: a file name, such as '*.cc'
set -euo pipefail
cd "$(dirname "$0")/.."

find . -type d \( -path './build*' -o -name '.?*' -o -name node_modules \) -prune -o \
  -type f -name "$1" -printf '%P\n' |
  { grep -vxFf scripts/older_files.txt || true; } | LC_ALL=C sort
