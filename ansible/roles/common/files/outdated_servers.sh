#!/usr/bin/env bash
# Prints each KIND whose running server is older than its program or its configuration.
#   outdated_servers.sh KIND...
set -euo pipefail

for kind; do
  pid=$(systemctl show --value --property MainPID "cairn-$kind")
  [ "$pid" -ne 0 ] || continue
  started=$(systemctl show --value --timestamp us+utc -p ExecMainStartTimestamp "cairn-$kind")
  changed=$(find /etc/cairn /etc/systemd/system -type f -newermt "$started" \
    \( -name "$kind.toml" -o -path "*/cairn-$kind.service.d/*" \))
  if [ -n "$changed" ] || [[ $(readlink "/proc/$pid/exe") == *" (deleted)" ]]; then
    echo "$kind"
  fi
done
