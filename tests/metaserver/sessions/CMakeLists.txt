cairn_test(cairn_sessions_test
  SOURCES admission_test.cc lease_recalls_test.cc lease_table_test.cc notices_test.cc session_table_test.cc
          lease_ranges_test.cc range_table_test.cc lease_waits_test.cc
  DEPS cairn_metadata)
