#!/usr/bin/env bash
# Runs a compiler's command line, through ccache if there is one. The compiler's messages are shown,
# and also kept in OUTPUT.warnings: a warning stops no build, but it fails the test `no_warnings`.
#   cmake/compile.sh [--use OTHER_COMPILER] COMPILER ARGUMENT...
set -euo pipefail

[ "$1" != --use ] || set -- "$2" "${@:4}"

output='' dependencies='' previous=''
for word in "$@"; do
  case $previous in
    -o) output=$word ;;
    -MF) dependencies=$word ;;
  esac
  previous=$word
done

# A precompiled header never comes out of the cache: g++ knows its #pragma once files by their
# times, and one that was made from another checkout's files defines everything twice.
launcher=()
if [[ $output != *.[gp]ch ]] && command -v ccache >/dev/null; then
  # ccache accepts the use of a precompiled header only when it is told what that may hide.
  launcher=(env "CCACHE_SLOPPINESS=pch_defines,time_macros" CCACHE_PCH_EXTSUM=1 CCACHE_NOHASHDIR=1
    "CCACHE_BASEDIR=${0%/cmake/*}" ccache)
fi

# clang would build a precompiled header on top of its old version, and then refuse the result.
[[ $output != *.[gp]ch ]] || rm -f "$output"

# The compilers are quicker with their heap in huge pages.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1

status=0
"${launcher[@]}" "$@" 2>"$output.warnings" || status=$?
cat "$output.warnings" >&2
[ "$status" -eq 0 ] || exit "$status"

# g++ never writes the same precompiled header twice, so ccache goes by this checksum of all that
# went into it, and a new build directory or checkout finds the objects of the last one.
if [[ $output == *.[gp]ch ]]; then
  sed -e '1s/^[^:]*://' -e 's/\\$//' -e "s/['\"]/\\\\&/g" "$dependencies" | xargs printf '%s\n' |
    xargs -d '\n' cat | sha256sum >"$output.sum"
fi
