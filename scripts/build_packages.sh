#!/usr/bin/env bash
# Builds the four programs and leaves cairn-tools, cairn-server, cairn-client and python3-cairn in
# BUILD/packages.
#   scripts/build_packages.sh [BUILD]    BUILD: a build directory (build/release)
set -euo pipefail
source=$(cd "$(dirname "$0")/.." && pwd)

if [ $# -gt 1 ] || [[ ${1:-} == -* ]]; then
  echo "usage: scripts/build_packages.sh [BUILD]" >&2
  exit 2
fi
build=$(realpath -m "${1:-$source/build/release}")

if [ -e "$build/CMakeCache.txt" ]; then
  cmake "$build" >/dev/null
else
  cmake -S "$source" -B "$build" --preset release >/dev/null
fi
if [ ! -e "$build/CPackConfig.cmake" ]; then
  echo "$build has fault injection or sanitizers; packages need a release build" >&2
  exit 2
fi
cmake --build "$build" --target programs --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}"

# Packages of an earlier version would be picked up by `apt-get install packages/*.deb`.
rm -f "$build"/packages/{cairn-{tools,server,client},python3-cairn}_*.deb
cpack --config "$build/CPackConfig.cmake"
rm -r "$build/packages/_CPack_Packages"
