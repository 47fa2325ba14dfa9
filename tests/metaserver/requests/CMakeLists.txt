cairn_test(cairn_metadata_service_test
  SOURCES attribute_handlers_test.cc batch_check_test.cc cluster_handlers_test.cc delegation_grants_test.cc
          delegation_handlers_test.cc entry_replies_test.cc token_grants_test.cc
          lock_handlers_test.cc lookup_handlers_test.cc loss_reports_test.cc name_handlers_test.cc
          open_handlers_test.cc pipeline_test.cc removal_handlers_test.cc service_test.cc session_handlers_test.cc
          write_handlers_test.cc xattr_handlers_test.cc ../access/authorizer_test.cc ../access/export_scope_test.cc
          ../access/principal_test.cc ../access/reach_test.cc ../access/token_issuer_test.cc
          ../sessions/change_follower_test.cc
  DEPS cairn_metadata)
cairn_test(cairn_snapshot_service_test
  SOURCES clone_handlers_test.cc service_test.cc snapshot_handlers_test.cc token_handlers_test.cc
          ../snapshots/schedules_test.cc ../snapshots/snapshot_taker_test.cc
  DEPS cairn_metacluster)
