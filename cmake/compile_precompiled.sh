#!/usr/bin/env bash
# Runs a compiler's command line. If it makes a precompiled header, a checksum of all that went in
# is left beside it. g++ never writes the same header twice, so ccache goes by the checksum instead
# (pch_external_checksum), and a new build directory or checkout finds the objects of the last.
set -euo pipefail
"$@"

output='' dependencies=''
while [ $# -gt 1 ]; do
  case $1 in
    -o) output=$2 ;;
    -MF) dependencies=$2 ;;
  esac
  shift
done
[[ $output == *.[gp]ch ]] || exit 0

sed -e '1s/^[^:]*://' -e 's/\\$//' -e "s/['\"]/\\\\&/g" "$dependencies" | xargs printf '%s\n' |
  xargs -d '\n' cat | sha256sum >"$output.sum"
