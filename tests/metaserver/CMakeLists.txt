add_subdirectory(backup)
add_subdirectory(books)
add_subdirectory(dashboard)
add_subdirectory(jobs)
add_subdirectory(operations)
add_subdirectory(requests)
add_subdirectory(sessions)
add_subdirectory(store)
add_subdirectory(transactions)
add_subdirectory(trash)
cairn_test(cairn_metaserver_state_test
  SOURCES ballast_test.cc disk_reserve_test.cc inode_allocator_test.cc replicated_state_test.cc
  DEPS cairn_metadata)
