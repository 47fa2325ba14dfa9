# Both ends of local reads: a server's side is only shown to be right by a client that believes it.
cairn_test(cairn_local_reads_test
  SOURCES local_stack.cc local_page_test.cc local_grants_test.cc local_door_test.cc
          ../../client/local_read/local_reads_test.cc
  DEPS cairn_replication_cluster cairn_client)
