cairn_test(cairn_metadata_service_test
  SOURCES metadata_attributes_test.cc metadata_cluster_test.cc metadata_directories_test.cc
          metadata_files_test.cc metadata_leases_test.cc metadata_locks_test.cc metadata_names_test.cc
          loss_reports_test.cc metadata_extend_test.cc
          metadata_removals_test.cc metadata_service_test.cc metadata_sessions_test.cc metadata_tokens_test.cc
          metadata_xattrs_test.cc peer_rights_test.cc reach_test.cc
          service_test.cc token_issuer_test.cc export_gate_test.cc export_request_test.cc export_scope_test.cc metadata_delegations_test.cc
  DEPS cairn_metadata)
