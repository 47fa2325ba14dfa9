add_library(coordination_scenarios OBJECT EXCLUDE_FROM_ALL
            frozen_scenario.cc timer_scenarios.cc transaction_scenarios.cc world.cc ../chunks/fibers.cc)
cairn_setup_target(coordination_scenarios)
target_link_libraries(coordination_scenarios PRIVATE cairn_meta_api GTest::gmock)
cairn_test_code(coordination_scenarios)
cairn_test(coordination_simulation_test SIMULATOR SOURCES simulation_test.cc
           DEPS coordination_scenarios cairn_meta_api)

# The objects with bugs, which ../delegation makes, take precedence over the library's own.
cairn_executable(coordination_simulation_bugs_test SOURCES seeded_bugs_test.cc
                 DEPS coordination_scenarios cairn_meta_with_bugs cairn_meta_api cairn_test_main)
cairn_nightly_test(coordination_simulation_bugs_test 900)
target_compile_definitions(coordination_simulation_bugs_test PRIVATE CAIRN_SEEDED_BUGS)
