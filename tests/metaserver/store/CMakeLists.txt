cairn_test(cairn_metadata_store_test
  SOURCES kv_store_test.cc leveldb_store_test.cc memory_store_test.cc state_home_test.cc view_rows_test.cc
          cached_view_test.cc state_damage_test.cc ../../common/file_damage.cc
  DEPS cairn_metadata)
