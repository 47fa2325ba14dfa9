#!/usr/bin/env bash
# Prints the files that are linted and formatted: those that came after the first release, and all
# of client/, which was rebuilt since. A file that only moved is not new.
#   scripts/new_files.sh PATTERN...
set -euo pipefail
cd "$(dirname "$0")/.."

git() { command git -c safe.directory="$PWD" "$@"; }
{
  git diff --name-only --diff-filter=A --find-renames -l0 544b9f6 -- "$@"
  git ls-files --others --exclude-standard -- "$@"
  git ls-files -- "$@" | sed -n '/^client\//p'
} | LC_ALL=C sort -u
