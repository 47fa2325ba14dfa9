cairn_test(cairn_trash_test
  SOURCES trash_entries_test.cc trash_keeper_test.cc trash_purger_test.cc trash_reader_test.cc trash_source_test.cc
          trash_shares_test.cc deletion_gaps_test.cc purge_threshold_test.cc
          ../operations/namespace.cc
  DEPS cairn_metadata)
