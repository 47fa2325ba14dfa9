# What is linked with crash_run gets replaced_thread.cc in place of the library's thread.cc.
cairn_library(cairn_crash
  SOURCES chunk_truth.cc crash_disk.cc crash_run.cc index_history.cc replaced_thread.cc store_check.cc store_machine.cc
          workload.cc workload_disk.cc ../common/forgetful_files.cc
          damage_case.cc damage_machine.cc damage_run.cc damage_workload.cc ../common/file_damage.cc
          shortage_run.cc workload_shortage.cc ../common/short_disk.cc ../common/shortage_episode.cc
          ../common/shortage_matrix.cc
  DEPS cairn_chunkstore)
cairn_executable(cairn_crash_points SOURCES main.cc DEPS cairn_crash CLI11::CLI11)
add_test(NAME cairn_crash_points COMMAND cairn_crash_points --seeds 100 --points 60 --threads 2)
set_tests_properties(cairn_crash_points PROPERTIES LABELS nightly TIMEOUT 900 PROCESSORS 8)
cairn_executable(cairn_damage_matrix SOURCES damage_main.cc DEPS cairn_crash CLI11::CLI11)
add_test(NAME cairn_damage_matrix COMMAND cairn_damage_matrix --seeds 20)
set_tests_properties(cairn_damage_matrix PROPERTIES LABELS nightly TIMEOUT 900 PROCESSORS 4)
cairn_test(cairn_crash_test SIMULATOR SOURCES crash_points_test.cc damage_matrix_test.cc shortage_matrix_test.cc
           shortage_findings_test.cc DEPS cairn_crash)
add_test(NAME store_shortage_matrix COMMAND cairn_crash_test --gtest_filter=StoreShortageTest.Each*)
set_tests_properties(store_shortage_matrix PROPERTIES LABELS nightly TIMEOUT 1800 PROCESSORS 4 ENVIRONMENT CAIRN_SHORTAGE_SEEDS=4)
