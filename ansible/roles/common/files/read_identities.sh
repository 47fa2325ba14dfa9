#!/usr/bin/env bash
# Prints the identity file of each data directory, or "empty DIRECTORY" if it is still unused.
# Fails for a directory without an identity that holds other files: it is probably the wrong one.
#   read_identities.sh DIRECTORY...
set -euo pipefail

fail() {
  echo "$*" >&2
  exit 1
}

for directory; do
  [[ $directory == /* ]] || fail "The data directory '$directory' must be an absolute path."
  if grep -qsx 'cairn data directory' "$directory/identity"; then
    cat "$directory/identity"
    continue
  fi
  if [ -e "$directory" ]; then
    other=$(find "$directory/" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name lock -print -quit)
    [ -z "$other" ] ||
      fail "$directory holds $other and is not a Cairn data directory. Use an empty directory."
  fi
  echo "empty $directory"
done
