---
cairn_mounts:
  - path: /mnt/cairn
