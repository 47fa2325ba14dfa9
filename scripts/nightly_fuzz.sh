#!/usr/bin/env bash
# Feeds the decoders inputs that they have not seen (tests/fuzz), for so many seconds (default: one
# hour), the same time for each. What leads further is kept in build/fuzz/corpus for the next night.
# Every finding is a line on the standard output; its input is in build/fuzz/findings. Exit code 1
# if there was one.
#   scripts/nightly_fuzz.sh [SECONDS] [SEED]
set -euo pipefail
cd "$(dirname "$0")/.."

seconds=${1:-3600}
seed=${2:-$(date +%s)}

cmake --preset fuzz >/dev/null
cmake --build build/fuzz --target fuzzers >/dev/null
cd build/fuzz

run() {
  local target=$1 seconds=$2 seed=$3 log="findings/$1.log"
  mkdir -p "corpus/$target"
  bin/cairn_fuzz --target="$target" --seeds=seeds \
    -seed="$seed" -max_total_time="$seconds" -timeout=2 -malloc_limit_mb=48 \
    -rss_limit_mb=1024 -artifact_prefix="findings/$target-" "corpus/$target" "seeds/$target" \
    >"$log" 2>&1 && return
  echo "$target seed=$seed: $(grep -aE 'broken promise|SUMMARY' "$log" | head -1)" \
    "$(grep -ao 'findings/.*' "$log" | tail -1)"
  return 1
}
export -f run

mkdir -p findings
targets=$(bin/cairn_fuzz --list)
each=$((seconds * $(nproc) / $(wc -w <<<"$targets")))
xargs -P "$(nproc)" -I{} bash -c "run {} $((each > 0 ? each : 1)) $seed" <<<"$targets" || exit 1
