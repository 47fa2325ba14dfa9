set(parts client.cc client_files.cc client_rules.cc disk_files.cc disk_promises.cc faults.cc file_disk.cc log_rules.cc
    machine.cc message_hash.cc model_disk.cc network.cc operator.cc plan.cc process.cc seed_runner.cc seeds.cc service.cc simulation.cc
    administration.cc feature_rules.cc snapshot_traffic.cc state.cc ../common/forgetful_files.cc
    shortage_simulation.cc ../common/short_disk.cc ../common/shortage_episode.cc ../common/shortage_matrix.cc)
cairn_library(cairn_simulated SOURCES ${parts} DEPS cairn_meta_api)
cairn_executable(cairn_simulation SOURCES main.cc DEPS cairn_simulated)
cairn_test(cairn_simulation_test SIMULATOR TIMEOUT 1500
           SOURCES simulation_test.cc log_shortage_test.cc state_shortage_test.cc DEPS cairn_simulated)
set_tests_properties(cairn_simulation_test PROPERTIES REQUIRED_FILES ${CMAKE_CURRENT_SOURCE_DIR} PROCESSORS 8)
if(NOT CAIRN_SANITIZE)
  set_tests_properties(cairn_simulation_test PROPERTIES ENVIRONMENT CAIRN_SIMULATION_SEEDS=100)
endif()
add_test(NAME raft_seeds COMMAND cairn_simulation_test --gtest_filter=*.NoSeedBreaksAPromise)
set_tests_properties(raft_seeds PROPERTIES LABELS nightly TIMEOUT 1500 PROCESSORS 8)
add_test(NAME log_shortage_matrix COMMAND cairn_simulation_test --gtest_filter=LogShortageTest.*)
set_tests_properties(log_shortage_matrix PROPERTIES LABELS nightly TIMEOUT 1800 PROCESSORS 4 ENVIRONMENT CAIRN_SHORTAGE_SEEDS=3)
add_test(NAME state_shortage_matrix COMMAND cairn_simulation_test --gtest_filter=StateShortageTest.*)
set_tests_properties(state_shortage_matrix PROPERTIES LABELS nightly TIMEOUT 1800 PROCESSORS 4 ENVIRONMENT CAIRN_SHORTAGE_SEEDS=10)
target_compile_definitions(cairn_simulation_test PRIVATE CAIRN_SIMULATION="${CMAKE_CURRENT_SOURCE_DIR}")

# The core and the simulator once more, with bugs that can be switched on. Compiled in here, they
# take precedence over the core inside the libraries.
file(GLOB core CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/raft/core/*.cc)
# Not under sanitizers: what it compiles once more they have seen.
cairn_executable(cairn_simulation_bugs_test SOURCES seeded_bugs_test.cc ${parts} ${core}
                 DEPS cairn_meta_api GTest::gmock GTest::gtest_main)
cairn_nightly_test(cairn_simulation_bugs_test 600)
target_compile_definitions(cairn_simulation_bugs_test PRIVATE CAIRN_SEEDED_BUGS)
add_subdirectory(chunks)
add_subdirectory(delegation)
add_subdirectory(metaserver)
add_subdirectory(snapshots)
