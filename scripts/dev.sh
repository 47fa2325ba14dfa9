#!/usr/bin/env bash
# The commands of the edit loop. They work in build/edit, or in the build of $CAIRN_PRESET.
#   scripts/dev.sh format             formats the C++ files that lint checks
#   scripts/dev.sh lint               runs check_tree.py and lint.sh
#   scripts/dev.sh build [TARGET...]  builds the four programs, or these targets
#   scripts/dev.sh test NAME [FLAG...]  builds and runs the unit tests whose names contain NAME
set -euo pipefail
cd "$(dirname "$0")/.."

preset=${CAIRN_PRESET:-edit}
build=build/$preset

usage() {
  sed -n 's/^#   /usage: /p' scripts/dev.sh >&2
  exit 2
}

build_targets() {
  [ -e "$build/build.ninja" ] || cmake --preset "$preset" >/dev/null
  cmake --build "$build" --target "$@"
}

# The older files keep their formatting.
format() {
  { scripts/new_files.sh '*.cc' && scripts/new_files.sh '*.h'; } | xargs -r clang-format-22 -i
}

# Prints the test programs that hold a test whose Suite.Name contains $1.
programs_with() {
  local source
  grep -rlzE --include='*.cc' "TEST(_[FP])?\([^)]*${1/./,\\s*}" tests | while read -r source; do
    grep -lxF "$source" "$build"/test_sources/* || true
  done | xargs -r -n 1 basename | sort -u
}

run_tests() {
  local name=$1 programs program failed=0
  shift
  build_targets build.ninja >/dev/null
  mapfile -t programs < <(programs_with "$name")
  if [ ${#programs[@]} -eq 0 ]; then
    echo "no unit test of the ci tier has '$name' in its TEST(Suite, Name)" >&2
    exit 2
  fi
  build_targets "${programs[@]}"
  for program in "${programs[@]}"; do
    "$build/bin/$program" --gtest_brief=1 --gtest_filter="*$name*" "$@" || failed=1
  done
  return "$failed"
}

case "${1:-}:$#" in
  format:1) format ;;
  lint:1)
    scripts/check_tree.py
    build_targets cairn_proto_sources
    scripts/lint.sh "$build"
    ;;
  build:1) build_targets programs ;;
  build:*) build_targets "${@:2}" ;;
  test:1) usage ;;
  test:*) run_tests "${@:2}" ;;
  *) usage ;;
esac
