---
# Three racks, each with a metaserver and four chunkservers of two disks. Any one rack may fail.
all:
  vars:
    ansible_user: root # Any other user needs sudo.
    ansible_pipelining: true
    cairn_cluster_name: main
    cairn_package_dir: ~/packages
  children:
    cairn_metaservers:
      hosts:
        meta-[a:c]:
    cairn_chunkservers:
      vars:
        cairn_disks: [/srv/disk1/cairn, /srv/disk2/cairn]
      children:
        rack_a:
          vars:
            cairn_rack: a
          hosts:
            store-a[1:4]:
        rack_b:
          vars:
            cairn_rack: b
          hosts:
            store-b[1:4]:
        rack_c:
          vars:
            cairn_rack: c
          hosts:
            store-c[1:4]:
    cairn_clients:
      vars:
        cairn_mounts:
          - path: /mnt/cairn
            options: [nosuid, nodev, timeout=2m]
      hosts:
        client[1:8]:
