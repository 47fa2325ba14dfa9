#!/usr/bin/env bash
# Installs a minimal Debian (the essential packages and apt) of this machine's release into a
# directory, from the mirror that this machine's apt uses. Needs root and debootstrap.
#   tests/hosts/bare_debian.sh DIR    DIR: a new or empty directory
set -euo pipefail

fail() {
  echo "bare_debian: $*" >&2
  exit 2
}

# Prints a field list for each of Debian's package indexes that apt knows.
sources() {
  apt-get indextargets --format "$1" 'Identifier: Packages' 'Origin: Debian' 'Component: main' \
    "${@:2}" | sort -u
}

[ $# -eq 1 ] || fail "usage: tests/hosts/bare_debian.sh DIR"
[ "$(id -u)" -eq 0 ] || fail "only root can run debootstrap"
command -v debootstrap >/dev/null ||
  fail "debootstrap is missing: run scripts/install_packages.sh --full"
root=$(realpath -m "$1")
[ -z "$(ls -A "$root" 2>/dev/null)" ] || fail "$root is not empty"
codename=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
mirror=$(sources '$(REPO_URI)' "Codename: $codename" | sed -n 1p)
[ -n "$mirror" ] || fail "apt knows no mirror of Debian $codename: run apt-get update"

proxy=
eval "$(apt-config shell proxy Acquire::http::Proxy)"
[ -z "$proxy" ] || export http_proxy=$proxy

# The root is disposable, so dpkg need not wait for the disk after every file.
mkdir -p "$root/etc/dpkg/dpkg.cfg.d"
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/unsafe-io"

# The private mount namespace takes debootstrap's mounts with it, even after an interruption.
if ! log=$(timeout 1200 unshare --mount \
  debootstrap --variant=minbase "$codename" "$root" "$mirror" 2>&1); then
  tail -20 <<<"$log" >&2
  fail "debootstrap failed"
fi

# Programs built on this machine may depend on its library updates, so the root gets those suites.
sources 'deb $(REPO_URI) $(CODENAME) main' | grep " $codename" >"$root/etc/apt/sources.list"
[ -z "$proxy" ] || echo "Acquire::http::Proxy \"$proxy\";" >"$root/etc/apt/apt.conf.d/proxy"
timeout 300 chroot "$root" apt-get update -qq --error-on=any
chroot "$root" apt-get clean
echo "Debian $(cat "$root/etc/debian_version") is in $root"
