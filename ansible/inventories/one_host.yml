---
# Everything on one host, with one copy of the data. This cluster survives no loss.
all:
  vars:
    ansible_user: root # Any other user needs sudo.
    ansible_pipelining: true
    cairn_cluster_name: trial
    cairn_package_dir: ~/packages
    cairn_copies: 1
  children:
    cairn_metaservers:
      hosts:
        node1:
    cairn_chunkservers:
      hosts:
        node1:
    cairn_clients:
      hosts:
        node1:
