set(world model_disks.cc model_moves.cc world.cc)
set(parts scenario.cc ${world})
cairn_test(snapshot_simulation_test SIMULATOR SOURCES simulation_test.cc ../seed_runner.cc ${parts}
           DEPS cairn_meta_machine)
add_test(NAME snapshot_simulation_long COMMAND snapshot_simulation_test)
set_tests_properties(snapshot_simulation_long PROPERTIES LABELS nightly TIMEOUT 7200 PROCESSORS 8 ENVIRONMENT CAIRN_SEEDS=10000)

# The objects with bugs, which ../delegation makes, take precedence over the library's own.
cairn_executable(snapshot_simulation_bugs_test
                 SOURCES seeded_bugs_test.cc ../../metaserver/machine/layers/moved_layers_test.cc
                         ../../metaserver/placement/coded_sets_test.cc ${parts}
                         $<TARGET_OBJECTS:cairn_meta_placement_with_bugs> $<TARGET_OBJECTS:cairn_meta_machine_with_bugs>
                 DEPS cairn_meta_machine cairn_test_main)
cairn_nightly_test(snapshot_simulation_bugs_test 1200)
target_compile_definitions(snapshot_simulation_bugs_test PRIVATE CAIRN_SEEDED_BUGS)

# The unit tests of moves run on the same world.
set(layer_tests layer_links_test.cc move_choice_test.cc move_steps_test.cc move_wishes_test.cc moved_layers_test.cc)
list(TRANSFORM layer_tests PREPEND ../../metaserver/machine/layers/)
cairn_test(cairn_layer_moves_test SOURCES ${layer_tests} ${world} DEPS cairn_meta_machine)
