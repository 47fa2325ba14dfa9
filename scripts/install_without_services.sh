#!/usr/bin/env bash
# Installs Debian packages so that none of their services runs, now or after the next boot. Services
# that were enabled before stay enabled. Needs root.
#   scripts/install_without_services.sh PACKAGE...    "A|B" takes the first that apt knows
set -euo pipefail

# The files that this script adds to the system while apt runs.
temporary=()

add_temporary_file() {
  local path=$1 mode=$2 text=$3
  [ ! -e "$path" ] || return 0
  temporary+=("$path")
  install -D -m "$mode" /dev/stdin "$path" <<<"$text"
}

# Prints the links through which systemd or SysV init starts something at boot.
boot_links() {
  shopt -s nullglob
  printf '%s\n' /etc/rc[2-5].d/S* \
    /etc/systemd/system/{multi-user,timers,sockets}.target.wants/*.{service,timer,socket} | sort
}

restore() {
  local link
  rm -f "${temporary[@]}"
  comm -13 <(echo "$links_before") <(boot_links) | while read -r link; do
    if [[ $link == /etc/systemd/* ]]; then
      rm "$link"
    elif [ -L "$link" ]; then
      # SysV init disables a service by renaming its link from "start" to "kill".
      mv "$link" "${link%/*}/K${link##*/S}"
    fi
  done
}

links_before=$(boot_links)
trap restore EXIT
add_temporary_file /usr/sbin/policy-rc.d 755 $'#!/bin/sh\nexit 101'
if [[ " $* " == *" postgresql "* ]]; then
  add_temporary_file /etc/postgresql-common/createcluster.d/cairn-tests.conf 644 \
    'create_main_cluster = false'
fi

echo "installing: $*"
apt-get update -qq
# On Ubuntu, needrestart would restart the machine's own services afterwards.
DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 \
  apt-get satisfy -y -q --no-install-recommends "$@"
