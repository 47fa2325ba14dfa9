# replaced_system.cc is time, waits and threads: linked into an executable it takes the place of what the libraries have.
set(chunk_parts replaced_system.cc block_truth.cc chunk_client.cc chunk_damage.cc chunk_disk.cc chunk_faults.cc chunk_machine.cc
    chunk_plan.cc chunk_process.cc chunk_reaper.cc chunk_rules.cc chunk_seeds.cc chunk_simulation.cc fibers.cc
    damage_case.cc damaged_member.cc file_truth.cc map_keeper.cc map_reports.cc memory_rows.cc session_faults.cc
    session_keeper.cc slow_store.cc wires.cc ../seed_runner.cc ../../common/forgetful_files.cc
    layer_keeper.cc layer_truth.cc
    short_members.cc ../../common/short_disk.cc ../../common/shortage_episode.cc ../../common/shortage_matrix.cc)
add_library(chunk_simulated OBJECT ${chunk_parts})
cairn_setup_target(chunk_simulated)
target_link_libraries(chunk_simulated PUBLIC cairn_chunkreplication cairn_meta_api)
cairn_executable(chunk_simulation SOURCES main.cc DEPS chunk_simulated)
cairn_executable(chunk_simulation_test SOURCES chunk_simulation_test.cc damage_matrix_test.cc shortage_matrix_test.cc
                 DEPS chunk_simulated GTest::gmock GTest::gtest_main)
add_dependencies(simulator_tests chunk_simulation_test)
add_test(NAME chunk_simulation_test COMMAND chunk_simulation_test --gtest_filter=-*.NoCaseLosesAnything)
set_tests_properties(chunk_simulation_test PROPERTIES LABELS simulator TIMEOUT 300 PROCESSORS 8
                     ENVIRONMENT CAIRN_SIMULATION_SEEDS=20 REQUIRED_FILES ${CMAKE_CURRENT_SOURCE_DIR})
add_test(NAME chunk_seeds COMMAND chunk_simulation_test --gtest_filter=*.NoSeedBreaksAPromise)
set_tests_properties(chunk_seeds PROPERTIES LABELS nightly TIMEOUT 900 PROCESSORS 8)
target_compile_definitions(chunk_simulation_test PRIVATE CAIRN_CHUNK_SIMULATION="${CMAKE_CURRENT_SOURCE_DIR}")
add_test(NAME chunk_layer_seeds COMMAND chunk_simulation --first 1000000 --seeds 1000 --threads 2)
set_tests_properties(chunk_layer_seeds PROPERTIES LABELS nightly TIMEOUT 1800 PROCESSORS 8)
add_test(NAME chunk_damage_matrix COMMAND chunk_simulation_test --gtest_filter=*.NoCaseLosesAnything)
set_tests_properties(chunk_damage_matrix PROPERTIES LABELS nightly TIMEOUT 1800 PROCESSORS 8)
add_test(NAME chunk_shortage_matrix COMMAND chunk_simulation_test --gtest_filter=ChunkShortageTest.Each*)
set_tests_properties(chunk_shortage_matrix PROPERTIES LABELS nightly TIMEOUT 1800 PROCESSORS 4 ENVIRONMENT CAIRN_SHORTAGE_SEEDS=1)

# Replication once more, with bugs that can be switched on, in place of what the library has.
file(GLOB_RECURSE replication CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/chunkserver/replication/*.cc
     ${CMAKE_SOURCE_DIR}/chunkserver/scrub/*.cc)
cairn_executable(chunk_simulation_bugs_test SOURCES seeded_bugs_test.cc ${chunk_parts} ${replication}
                 ${CMAKE_SOURCE_DIR}/chunkserver/service/chunk_service.cc
                 ${CMAKE_SOURCE_DIR}/chunkserver/service/request_checks.cc
                 ${CMAKE_SOURCE_DIR}/chunkserver/service/token_gate.cc
                 DEPS cairn_chunkstore cairn_meta_api GTest::gmock GTest::gtest_main)
cairn_nightly_test(chunk_simulation_bugs_test 1800)
target_compile_definitions(chunk_simulation_bugs_test PRIVATE CAIRN_SEEDED_BUGS)

# The simulator moves no file, so scenarios find the seeded bugs of rules E1 to E9.
set(scenarios move_rules_test.cc move_rules.cc move_cluster.cc in_process_peers.cc replication_cluster.cc)
list(TRANSFORM scenarios PREPEND ../../chunkserver/replication/)
cairn_executable(chunk_move_bugs_test SOURCES ${scenarios} ${replication}
                 ../../support/fake_chunk_store.cc ../../common/forgetful_files.cc
                 ${CMAKE_SOURCE_DIR}/chunkserver/service/chunk_service.cc
                 ${CMAKE_SOURCE_DIR}/chunkserver/service/request_checks.cc
                 DEPS cairn_chunkstore cairn_test_main)
cairn_test_code(chunk_move_bugs_test)
cairn_nightly_test(chunk_move_bugs_test 300)
target_compile_definitions(chunk_move_bugs_test PRIVATE CAIRN_SEEDED_BUGS)
