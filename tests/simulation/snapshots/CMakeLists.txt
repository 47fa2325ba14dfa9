set(parts model_disks.cc scenario.cc world.cc)
cairn_test(snapshot_simulation_test SIMULATOR SOURCES simulation_test.cc ../seed_runner.cc ${parts}
           DEPS cairn_meta_api)
add_test(NAME snapshot_simulation_long COMMAND snapshot_simulation_test)
set_tests_properties(snapshot_simulation_long PROPERTIES LABELS nightly TIMEOUT 7200 PROCESSORS 8 ENVIRONMENT CAIRN_SEEDS=10000)

# The objects with bugs, which ../delegation makes, take precedence over the library's own.
cairn_executable(snapshot_simulation_bugs_test SOURCES seeded_bugs_test.cc ${parts}
                 DEPS cairn_meta_with_bugs cairn_meta_api cairn_test_main)
cairn_nightly_test(snapshot_simulation_bugs_test 1200)
target_compile_definitions(snapshot_simulation_bugs_test PRIVATE CAIRN_SEEDED_BUGS)
