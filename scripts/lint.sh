#!/usr/bin/env bash
# Checks every file that scripts/older_files.txt does not list. C++: clang-format and clang-tidy.
# Shell: ShellCheck. Python: flake8 and, outside the tests, mypy. Needs the headers that a build
# generates.
#   scripts/lint.sh [--all-checks] [BUILD]    BUILD: a build directory (build/release)
set -euo pipefail
cd "$(dirname "$0")/.."

# These three take a third of clang-tidy's time, so they run only in the nightly tier.
skipped=-bugprone-forward-declaration-namespace,-bugprone-reserved-identifier
skipped+=,-bugprone-standalone-empty
if [ "${1:-}" = --all-checks ]; then
  skipped=''
  shift
fi
build=${1:-build/release}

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

# clang-tidy also runs clang's analysis of which lock guards what. It reports that in any file, so
# it reads the older sources of the programs too if they or their headers have a mutex.
older_sources_with_locks() {
  local source
  grep '\.cc$' scripts/older_files.txt | grep -vE '^(tests|bench)/' | while read -r source; do
    if grep -qs Mutex "$source" "${source%.cc}.h"; then echo "$source"; fi
  done
}

# The sources below a top-level folder are read as one file, and so are those below each folder of
# tests/, because their headers take most of the time. Small folders join others.
make_batches() {
  local source below batch
  mkdir "$work/tests"
  cp .clang-tidy "$work"
  cp tests/.clang-tidy "$work/tests"
  for source in "${sources[@]}" $(older_sources_with_locks); do
    below=${source#tests/}
    batch=${below%%/*}
    case $batch in
      health | monitoring | namespace | permissions | raft | support) batch=common ;;
      bench) batch=bench_$(cut -d / -f 2 <<<"${source%.cc}") ;; # Each has a main of its own.
    esac
    [ "$below" = "$source" ] || batch=tests/$batch
    case $batch in tests/cli | tests/fuse_client) batch=tests/common ;; esac
    echo "#include \"$source\"" >>"$work/$batch.cc"
  done
}

# A batch that passed is remembered by a hash of all that clang-tidy reads, and is not read again.
# On its standard error clang-tidy only tells how many faults of older files it left out.
tidy_one() {
  local batch=$1 flags options passed
  set -o pipefail
  read -ra flags < <(pkg-config --cflags fuse3 spdlog)
  IFS=';' read -ra options <"$build/clang_options"
  flags+=("${options[@]}" -std=c++23 -I. -isystem "$build/proto" -DCAIRN_VERSION='"0"'
    -Wno-everything -Werror=thread-safety)
  passed=$cache/$({
    clang-tidy-22 --version
    echo "$skipped"
    cat .clang-tidy tests/.clang-tidy scripts/lint.sh scripts/older_files.txt
    clang++-22 -E -frewrite-includes -P "${flags[@]}" "$batch"
  } | sha256sum | cut -d ' ' -f 1) || return
  [ ! -e "$passed" ] || return 0
  if ! clang-tidy-22 --quiet --checks="-bugprone-suspicious-include,$skipped" \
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
export build cache ours skipped
# clang-tidy is quicker with its heap in huge pages.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1
# The largest batches go first, so that all cores finish together.
# Each takes up to 2 GiB, and half of the memory is left to a build that runs at the same time.
tidy() {
  local jobs
  jobs=$(awk '/^MemTotal/ { print int($2 / 4194304) + 1 }' /proc/meminfo)
  [ "$jobs" -le "$(nproc)" ] || jobs=$(nproc)
  make_batches
  find "$work" -name '*.cc' -printf '%s %p\n' | sort -rn | cut -d ' ' -f 2- |
    xargs -d '\n' -n 1 -P "$jobs" bash -c 'tidy_one "$1"' tidy_one
}

check clang-format clang-format-22 --dry-run --Werror "${sources[@]}" "${headers[@]}"
check clang-tidy tidy
check shellcheck shellcheck --severity=warning "${scripts[@]}"
check flake8 flake8 --max-line-length 100 "${python[@]}"
check mypy mypy --strict --ignore-missing-imports --cache-dir "$build/mypy" "${typed[@]}"

echo "lint: ${#sources[@]} C++ sources, ${#headers[@]} headers, ${#scripts[@]} shell scripts," \
  "${#python[@]} Python files"
exit "$failed"
