#!/usr/bin/env bash
# From a fresh checkout to a mounted file system: installs the packages that are missing, builds,
# starts a local cluster of separate processes (3 metaservers, 3 chunkservers, 3 copies), mounts it,
# copies a real tree in, compares it, and says what to try next.
#   scripts/quickstart.sh [DIRECTORY]    default: ~/.local/state/cairn/quickstart
set -euo pipefail
cd "$(dirname "$0")/.."

case "${1:-}" in
  -*) echo "usage: scripts/quickstart.sh [DIRECTORY]" >&2; exit 2 ;;
esac
directory=${1:-${XDG_STATE_HOME:-$HOME/.local/state}/cairn/quickstart}
mount_point=$directory/mnt

echo "== 1 of 4: installing missing packages"
scripts/install_packages.sh --runtime

echo "== 2 of 4: building the four programs; on two cores the first build takes about ten minutes"
cmake --preset release >/dev/null
cmake --build --preset release --target programs

echo "== 3 of 4: starting and mounting a local cluster"
export PATH="$PWD/build/release/bin:$PATH"
cairn dev up --dir "$directory" --chunk 3 --copies 3 --mount "$mount_point"

echo "== 4 of 4: copying the system C++ headers to the mount and verifying them"
target=$mount_point/include
rm -rf "$target"
cp -a /usr/include/c++ "$target"
diff -r --no-dereference /usr/include/c++ "$target"
echo "  $(find "$target" -type f | wc -l) files," \
     "$(du -sh --apparent-size "$target" | cut -f1): equal"
echo
cairn status --dir "$directory"
example=$(find "$target" -name stl_algo.h -print -quit)
cat <<EOF

Mounted at $mount_point after $((SECONDS / 60)) min $((SECONDS % 60)) s.
With PATH=$PWD/build/release/bin:\$PATH, try:
  cairn where $example        show which chunkservers store a file
  cairn dev kill chunk 2 --dir $directory     kill a chunkserver; reads and writes continue
  cairn health --dir $directory               list current problems
  cairn dev start chunk 2 --dir $directory    restart it and watch it recover
  cairn dev down --wipe --dir $directory      unmount, stop the cluster and delete its data
EOF
