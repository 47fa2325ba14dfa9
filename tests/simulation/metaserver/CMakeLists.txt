# An object library, so that replaced_system.cc takes the place of the real time, waits and threads.
file(GLOB parts CONFIGURE_DEPENDS cluster/*.cc workloads/*.cc)
add_library(meta_simulated OBJECT EXCLUDE_FROM_ALL ${parts} final_checks.cc simulation.cc
            ../chunks/fibers.cc ../chunks/replaced_system.cc ../snapshots/model_disks.cc ../seed_runner.cc
            ../../common/forgetful_files.cc)
cairn_setup_target(meta_simulated)
target_link_libraries(meta_simulated PUBLIC cairn_meta_api)

# The tests are optimised too, because the linker may take a template's only copy from them.
cairn_executable(meta_simulation_test SOURCES simulation_test.cc DEPS meta_simulated GTest::gtest_main)
add_dependencies(simulator_tests meta_simulation_test)
add_test(NAME meta_simulation_test COMMAND meta_simulation_test)
set_tests_properties(meta_simulation_test PROPERTIES LABELS "simulator;sanitized_simulator" TIMEOUT 1800 PROCESSORS 8)
add_test(NAME meta_mixed_seeds COMMAND meta_simulation_test --gtest_filter=Mixed*)
add_test(NAME meta_focused_seeds COMMAND meta_simulation_test --gtest_filter=Focused*)
set_tests_properties(meta_mixed_seeds meta_focused_seeds PROPERTIES LABELS nightly TIMEOUT 3600 PROCESSORS 8)
set_tests_properties(meta_mixed_seeds PROPERTIES ENVIRONMENT CAIRN_SEEDS=5000)
set_tests_properties(meta_focused_seeds PROPERTIES ENVIRONMENT CAIRN_SEEDS=200)

# The objects with bugs, which ../delegation makes, take precedence over the library's own.
cairn_executable(meta_simulation_bugs_test SOURCES seeded_bugs_test.cc
                 DEPS meta_simulated cairn_meta_with_bugs GTest::gtest_main)
cairn_nightly_test(meta_simulation_bugs_test 1800)
target_compile_definitions(meta_simulation_bugs_test PRIVATE CAIRN_SEEDED_BUGS)
