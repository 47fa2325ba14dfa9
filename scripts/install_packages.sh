#!/usr/bin/env bash
# Installs the Debian packages that are missing, as root or through sudo. It asks the network only
# if one is missing. It neither starts nor enables a service.
#   scripts/install_packages.sh --runtime  what building and running the programs take
#   scripts/install_packages.sh --unit     also what the unit tests take
#   scripts/install_packages.sh            also what the ci tier takes
#   scripts/install_packages.sh --full     also what full and nightly take, with rclone
set -euo pipefail

runtime="g++ ninja-build ccache mold pkgconf python3 dpkg-dev file fuse3 tzdata
  libfuse3-dev libgrpc++-dev libprotobuf-dev protobuf-compiler protobuf-compiler-grpc
  libleveldb-dev libisal-dev libspdlog-dev libfmt-dev libcli11-dev libtomlplusplus-dev
  libasio-dev libabsl-dev libssl-dev libjemalloc-dev libsystemd-dev
  libhttp-parser-dev zlib1g-dev prometheus-cpp-dev nlohmann-json3-dev"
unit="libgtest-dev libgmock-dev"
# Debian 12 has LLVM 22 in its security suite.
ci="clang-22 clang-format-22 clang-tidy-22 libclang-rt-22-dev llvm-22
  flake8 mypy shellcheck python3-grpcio python3-protobuf
  python3-venv python3-setuptools python3-wheel
  acl attr e2fsprogs git iproute2 libcap2-bin make mount nftables openssl procps rsync
  sqlite3 strace ansible-core ansible-lint fish man-db mandoc zsh"
# Only the builds of earlier releases, for tests/compatibility, need the three libraries.
full="dbench fio postgresql libbenchmark-dev libcpp-httplib-dev libexpected-dev
  apt-utils ca-certificates debootstrap lintian openssh-client systemd-container
  btrfs-progs xfsprogs restic borgbackup fpart python3-etcd3 etcd-server
  chromium fonts-dejavu-core prometheus"
# tests/old_kernel takes this kernel. Only Debian has it, and only for x86.
if grep -qx ID=debian /etc/os-release && [ "$(dpkg --print-architecture)" = amd64 ]; then
  full+=" user-mode-linux"
fi

case "$*" in
  --runtime) wanted="$runtime" ;;
  --unit) wanted="$runtime $unit" ;;
  "") wanted="$runtime $unit $ci" ;;
  --full) wanted="$runtime $unit $ci $full" ;;
  *)
    echo "usage: scripts/install_packages.sh [--runtime | --unit | --full]" >&2
    exit 2
    ;;
esac

# Debian's own versions of these tools are too old, so they cannot be installed here.
require_version() {
  local name=$1 wanted=$2 advice=$3 found
  found=$("${@:4}" 2>/dev/null | grep -m 1 -oE '[0-9]+(\.[0-9]+)+' || true)
  if ! dpkg --compare-versions "${found:-0}" ge "$wanted"; then
    echo "Cairn needs $name $wanted or later, and found ${found:-none}: $advice" >&2
    exit 1
  fi
}
advice="put it on the PATH, or run scripts/install_toolchain.sh"
require_version GCC 16 "$advice" "${CXX:-c++}" -dumpfullversion
require_version CMake 4.4 "$advice" cmake --version
if [ "$*" = --full ]; then
  require_version Node.js 26 "the dashboard's tests use it and its npm" node --version
fi

# Two suites serve S3, for which Debian's rclone is too old. Debian 12 has no micromamba either.
# Without it, only those fail.
install_rclone() {
  local root
  root=$(realpath -m "$(dirname "$0")/../build/conda")
  [ ! -x "$root/envs/rclone/bin/rclone" ] || return 0
  command -v micromamba >/dev/null &&
    micromamba create --yes --quiet --root-prefix "$root" --prefix "$root/envs/rclone" \
      --override-channels --channel conda-forge 'rclone=1.73'
}
if [ "$*" = --full ] && [ -z "${CAIRN_RCLONE:-}" ] && ! install_rclone; then
  echo "hosts_recipes and backup_programs need micromamba, or rclone 1.73 in CAIRN_RCLONE" >&2
fi

missing=()
for choices in $wanted; do
  IFS='|' read -ra packages <<<"$choices"
  # The second letter of the state of an installed package is "i".
  states=$(dpkg-query -W -f '${db:Status-Abbrev}\n' "${packages[@]}" 2>/dev/null || true)
  grep -q '^.i' <<<"$states" || missing+=("$choices")
done
[ "${#missing[@]}" -gt 0 ] || exit 0

if [ "$(id -u)" -ne 0 ]; then
  if ! command -v sudo >/dev/null; then
    echo "these packages are missing and only root can install them: ${missing[*]}" >&2
    exit 1
  fi
  exec sudo "$(dirname "$0")/install_without_services.sh" "${missing[@]}"
fi
exec "$(dirname "$0")/install_without_services.sh" "${missing[@]}"
