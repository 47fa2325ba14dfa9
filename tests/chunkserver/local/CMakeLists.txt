# Both ends of local reads: a server's side is only shown to be right by a client that believes it.
cairn_test(cairn_local_reads_test
  SOURCES ../../support/fake_chunk_store.cc ../replication/in_process_peers.cc ../replication/replication_cluster.cc
          local_stack.cc local_page_test.cc local_grants_test.cc local_door_test.cc
          ../../client/local_read/local_reads_test.cc
  DEPS cairn_chunkreplication cairn_client)
