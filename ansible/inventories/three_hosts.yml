---
# Three metaservers and three chunkservers on three hosts. Any one host may fail.
all:
  vars:
    ansible_user: root # Any other user needs sudo.
    ansible_pipelining: true
    cairn_cluster_name: main
    cairn_package_dir: ~/packages
  children:
    cairn_metaservers:
      hosts:
        node1:
        node2:
        node3:
    cairn_chunkservers:
      hosts:
        node1:
        node2:
        node3:
    cairn_clients:
      hosts:
        node1:
        client1:
