add_subdirectory(command_log)

cairn_suite(compatibility_proto_contract ci 4 COMMAND proto_contract_test.py)
cairn_suite(compatibility_stored_cluster ci 2 COMMAND stored_cluster_test.py)
cairn_suite(compatibility_stored_rebuild full 2 COMMAND stored_rebuild_test.py)

# The first run of each builds that release, so two of them must not run at once.
cairn_suite(compatibility_diverged_replicas nightly ALONE COMMAND diverged_replicas_test.py)
cairn_suite(compatibility_filled_by_merge nightly ALONE COMMAND filled_by_merge_test.py)
foreach(release 0.1 0.2 0.3)
  cairn_suite(compatibility_mixed_versions_${release} nightly ALONE COMMAND mixed_versions_test.py ${release})
endforeach()
