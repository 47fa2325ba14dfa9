#!/usr/bin/env bash
# Checks every file that scripts/older_files.txt does not list. C++: clang-format and clang-tidy.
# Shell: ShellCheck. Python: flake8 and, outside the tests, mypy. Needs the headers that a build
# generates.
#   scripts/lint.sh [BUILD]    BUILD: a build directory (build/release)
set -euo pipefail
cd "$(dirname "$0")/.."

build=${1:-build/release}
clang_tidy=$(command -v clang-tidy-22 || echo clang-tidy-19)

mapfile -t sources < <(scripts/new_files.sh '*.cc')
mapfile -t headers < <(scripts/new_files.sh '*.h')
mapfile -t scripts < <(scripts/new_files.sh '*.sh')
mapfile -t python < <(scripts/new_files.sh '*.py')
mapfile -t typed < <(scripts/new_files.sh '*.py' | grep -v '^tests/')

failed=0
check() {
  local title=$1
  shift
  "$@" || { echo "lint: $title found faults"; failed=1; }
}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The sources below a top-level folder are read as one file, and so are those below each folder of
# tests/, because their headers take most of the time.
make_batches() {
  local source top below batch
  mkdir "$work/tests"
  cp .clang-tidy "$work"
  cp tests/.clang-tidy "$work/tests"
  for source in "${sources[@]}"; do
    IFS=/ read -r top below _ <<<"$source"
    batch=$work/$top.cc
    [ "$top" != tests ] || batch=$work/tests/$below.cc
    # Each benchmark has a main of its own.
    [ "$top" != bench ] || batch=$work/bench_${below%.cc}.cc
    if [[ $source == tests/fuzz/*_fuzz.cc ]]; then
      # Every fuzzer defines this function.
      batch=$work/tests/fuzzers.cc
      printf '#undef TryInput\n#define TryInput %s\n' "$(basename "$source" .cc)" >>"$batch"
    fi
    echo "#include \"$source\"" >>"$batch"
  done
}

# A batch that passed is remembered by a hash of all that clang-tidy reads, and is not read again.
# On its standard error clang-tidy only tells how many faults of older files it left out.
tidy_one() {
  local batch=$1 flags passed
  set -o pipefail
  read -ra flags < <(pkg-config --cflags fuse3 spdlog)
  # clang 22 refuses the checks of format strings in fmt 10. The compilers run them.
  flags+=(-DFMT_CONSTEVAL= -std=c++20 -w -I. -isystem "$build/proto" -DCAIRN_VERSION='"0"')
  passed=$cache/$({
    "$clang_tidy" --version
    cat .clang-tidy tests/.clang-tidy scripts/lint.sh scripts/older_files.txt
    clang++-19 -E -frewrite-includes -P "${flags[@]}" "$batch"
  } | sha256sum | cut -d ' ' -f 1) || return
  [ ! -e "$passed" ] || return 0
  if ! "$clang_tidy" --quiet --checks=-bugprone-suspicious-include \
    --header-filter="/($ours)\$" "$batch" -- "${flags[@]}" 2>/dev/null; then
    echo "lint: clang-tidy failed on" \
      "$(cut -s -d '"' -f 2 "$batch" | xargs dirname | sort -u | xargs)"
    return 1
  fi
  touch "$passed"
}
export -f tidy_one
cache=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/clang-tidy
mkdir -p "$cache"
ours=$(IFS='|'; echo "${sources[*]}|${headers[*]}")
export build cache clang_tidy ours
# clang-tidy is quicker with its heap in huge pages.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1
# The largest batches go first, so that all cores finish together.
tidy() {
  make_batches
  find "$work" -name '*.cc' -printf '%s %p\n' | sort -rn | cut -d ' ' -f 2- |
    xargs -d '\n' -n 1 -P "$(nproc)" bash -c 'tidy_one "$1"' tidy_one
}

check clang-format clang-format-19 --dry-run --Werror "${sources[@]}" "${headers[@]}"
check clang-tidy tidy
check shellcheck shellcheck --severity=warning "${scripts[@]}"
check flake8 flake8 --max-line-length 100 "${python[@]}"
check mypy mypy --strict --ignore-missing-imports --cache-dir "$build/mypy" "${typed[@]}"

echo "lint: ${#sources[@]} C++ sources, ${#headers[@]} headers, ${#scripts[@]} shell scripts," \
  "${#python[@]} Python files"
exit "$failed"
