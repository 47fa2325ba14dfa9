set(parts model_disks.cc scenario.cc world.cc)
cairn_test(snapshot_simulation_test SIMULATOR SOURCES simulation_test.cc ${parts} DEPS cairn_metadata)

# The objects with bugs, which ../delegation makes, take precedence over the library's own.
cairn_executable(snapshot_simulation_bugs_test SOURCES seeded_bugs_test.cc ${parts}
                 DEPS cairn_metadata_with_bugs cairn_metadata cairn_test_main)
cairn_full_test(snapshot_simulation_bugs_test 1200)
target_compile_definitions(snapshot_simulation_bugs_test PRIVATE CAIRN_SEEDED_BUGS)
