#!/usr/bin/env bash
# Checks the files that came after the first release. C++: clang-format and clang-tidy. Shell:
# ShellCheck. Python: flake8 and, outside the tests, mypy. Older files are left as they are. Needs
# the headers that a build generates.
#   scripts/lint.sh [BUILD]    BUILD: a build directory (build/release)
set -euo pipefail
cd "$(dirname "$0")/.."

first_release=544b9f6
build=${1:-build/release}

git() { command git -c safe.directory="$PWD" "$@"; }
if ! why=$(git cat-file -e "$first_release^{commit}" 2>&1); then
  echo "lint: skipped, the history of the first release is not here: $why"
  exit 0
fi

mapfile -t sources < <(scripts/new_files.sh '*.cc')
mapfile -t headers < <(scripts/new_files.sh '*.h')
mapfile -t scripts < <(scripts/new_files.sh '*.sh')
mapfile -t python < <(scripts/new_files.sh '*.py')
mapfile -t typed < <(scripts/new_files.sh '*.py' ':!tests')

failed=0
check() {
  local title=$1
  shift
  "$@" || { echo "lint: $title found faults"; failed=1; }
}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Files of a folder are read eight at a time, as they are compiled: headers take most of the time.
# Each source of tests/fuzz is a program by itself.
make_batches() {
  local source folder batch place last='' count=0
  mkdir "$work/tests"
  cp .clang-tidy "$work"
  cp tests/.clang-tidy "$work/tests"
  for source in "${sources[@]}"; do
    folder=$(dirname "$source")
    if [ "$folder" != "$last" ] || [ "$folder" = tests/fuzz ] || [ $((count % 8)) -eq 0 ]; then
      last=$folder count=0 place=$work
      [[ $folder != tests* ]] || place=$work/tests
      batch=$(mktemp "$place/XXXXXX.cc")
    fi
    echo "#include \"$source\"" >>"$batch"
    count=$((count + 1))
  done
}

# A batch that passed is remembered by a hash of all that clang-tidy reads, and is not read again.
# On its standard error clang-tidy only tells how many faults of older files it left out.
tidy_one() {
  local batch=$1 flags passed
  set -o pipefail
  read -ra flags < <(pkg-config --cflags fuse3)
  flags+=(-std=c++20 -I. -isystem "$build/proto" -DCAIRN_VERSION='"0"')
  passed=$cache/$({
    clang-tidy --version
    cat .clang-tidy tests/.clang-tidy scripts/lint.sh
    clang++ -E -frewrite-includes -P "${flags[@]}" "$batch"
  } | sha256sum | cut -d ' ' -f 1) || return
  [ ! -e "$passed" ] || return 0
  if ! clang-tidy --quiet --checks=-bugprone-suspicious-include \
    --header-filter="/($ours)\$" "$batch" -- "${flags[@]}" 2>/dev/null; then
    echo "lint: clang-tidy failed on $(cut -d '"' -f 2 "$batch" | xargs)"
    return 1
  fi
  touch "$passed"
}
export -f tidy_one
cache=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/clang-tidy
mkdir -p "$cache"
export build cache
ours=$(IFS='|'; echo "${sources[*]}|${headers[*]}")
export ours
tidy() {
  make_batches
  find "$work" -name '*.cc' -print0 | xargs -0 -n 1 -P "$(nproc)" bash -c 'tidy_one "$1"' tidy_one
}

if [ $((${#sources[@]} + ${#headers[@]})) -gt 0 ]; then
  check clang-format clang-format --dry-run --Werror "${sources[@]}" "${headers[@]}"
fi
[ ${#sources[@]} -eq 0 ] || check clang-tidy tidy
[ ${#scripts[@]} -eq 0 ] || check shellcheck shellcheck --severity=warning "${scripts[@]}"
[ ${#python[@]} -eq 0 ] || check flake8 flake8 --max-line-length 100 "${python[@]}"
[ ${#typed[@]} -eq 0 ] || check mypy mypy --strict --ignore-missing-imports "${typed[@]}"

echo "lint: ${#sources[@]} C++ sources, ${#headers[@]} headers, ${#scripts[@]} shell scripts," \
  "${#python[@]} Python files"
exit "$failed"
