add_subdirectory(store)
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/replication/CMakeLists.txt)
  add_subdirectory(replication)
endif()
add_subdirectory(local)
cairn_test(cairn_disk_join_test SOURCES device_class_test.cc disk_joiner_test.cc disk_keeper_test.cc
          failed_disks_test.cc
           DEPS cairn_chunkreplication)
cairn_test(cairn_disk_watch_test
  SOURCES call_watch_test.cc disk_watch_test.cc hung_disks_test.cc
  DEPS cairn_replication_cluster)
cairn_test(cairn_speed_test
  SOURCES speed/device_speed_test.cc speed/link_speed_test.cc speed/speed_tester_test.cc speed/timed_peers_test.cc
          speed/kernel_texts_test.cc
  DEPS cairn_chunkreplication)
