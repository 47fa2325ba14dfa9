cairn_test(cairn_chunkstore_test
  SOURCES chunk_link_test.cc sparse_chunks_test.cc
          block_doubts_test.cc chunk_cut_test.cc chunk_fill_test.cc chunk_format_test.cc chunk_index_test.cc chunk_reader_test.cc
          chunk_recovery_test.cc chunk_sealer_test.cc chunk_store_test.cc chunk_table_test.cc chunk_writer_test.cc
          disk_health_test.cc failed_write_back_test.cc group_usage_test.cc
          set_aside_test.cc store_fixture.cc store_model_test.cc unsealed_chunks_test.cc write_plan_test.cc
          written_file_test.cc ../../common/forgetful_files.cc chunk_files_test.cc chunk_journal_test.cc
          journaled_blocks_test.cc write_behind_test.cc salvage_test.cc ../../common/file_damage.cc
          overruled_chunks_test.cc file_sweep_test.cc recent_changes_test.cc sealed_sums_test.cc presence_cache_test.cc
          diverged_pieces_test.cc
  DEPS cairn_chunkstore)
