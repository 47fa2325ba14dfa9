#!/usr/bin/env bash
# Runs a command in its own mount, network, PID, IPC and UTS namespaces, with only a loopback
# interface. Its processes, mounts and temporary files ($TMPDIR) end with it, even if this script is
# killed. The CPU time of the daemons that it starts and stops counts as this script's. Needs root.
#   scripts/isolated.sh [--online] COMMAND...    --online: keeps the host's network
set -euo pipefail

# A killed FUSE server cannot exit while one of its threads waits for a page of its own mount.
abort_fuse_connections() {
  findmnt --list --noheadings --output FSTYPE,TARGET | while read -r type target; do
    [[ $type == fuse* && $target == "$scratch"/* ]] || continue
    umount --no-mtab --internal-only --no-canonicalize --force --lazy "$target" || true
  done
}

clean_up() {
  [ -e /proc/self ] || mount -n -t proc proc /proc
  abort_fuse_connections
  findmnt --list --noheadings --output FSTYPE,TARGET | tac | while read -r type target; do
    [[ $target == "$scratch"/* ]] || continue
    # A frozen file system would keep its writers and its loop device forever.
    [[ $type == fuse* ]] || fsfreeze --unfreeze "$target" 2>/dev/null || true
    umount --no-mtab --internal-only --no-canonicalize --lazy "$target" || true
  done
  # Processes that are being killed may still create files.
  for _ in {1..30}; do
    rm -rf --one-file-system "$scratch" && return
    sleep 1
  done
}

# Runs in all new namespaces except that of the PIDs.
supervise() {
  ip link set lo up
  for shared in /run/netns /run/mount /dev/shm; do
    mkdir -p "$shared"
    mount -n -t tmpfs tmpfs "$shared"
  done
  # The name is short because the path of a UNIX socket has at most 107 bytes.
  scratch=$(mktemp -d "${CAIRN_TEST_ROOT:-/tmp}/suite-XXXX")
  chmod 1777 "$scratch"
  export TMPDIR=$scratch CAIRN_TEST_ROOT=$scratch

  # CTest kills all descendants at a timeout, so the janitor detaches. It waits for the pipe to end.
  exec {alive}> >(setsid --fork "$0" --janitor "$scratch" >/dev/null 2>&1)
  # The kernel shares the CPU between sessions, so each command gets its own.
  setpriv --pdeathsig KILL unshare --pid --kill-child setsid "$0" --init "$@" <&0 {alive}>&- &
  local status=0
  wait $! || status=$?
  clean_up
  echo clean >&"$alive"
  exit "$status"
}

# Runs as process 1. The shell reaps the orphans, which adds their CPU time to its own.
init() {
  mount -n -t proc proc /proc
  scratch=$CAIRN_TEST_ROOT
  trap abort_fuse_connections EXIT
  env --default-signal=INT,QUIT "$@"
}

network=(--net)
if [ "${1:-}" = --online ]; then
  network=()
  shift
fi

case ${1:-} in
  --supervise) supervise "${@:2}" ;;
  --init) init "${@:2}" ;;
  --janitor)
    scratch=$2
    read -r _ || clean_up
    ;;
  '' | -*)
    echo "usage: $0 [--online] COMMAND..." >&2
    exit 2
    ;;
  *)
    if [ "$EUID" != 0 ]; then
      echo "skipped: only root can create the namespaces"
      exit 77
    fi
    exec unshare --mount "${network[@]}" --ipc --uts "$0" --supervise "$@"
    ;;
esac
