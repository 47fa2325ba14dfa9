cairn_library(cairn_test_main SOURCES support/test_main.cc DEPS cairn_common GTest::gmock)
cairn_test_code(cairn_test_main)
include(Suites.cmake)

# The folders mirror the tree; one test binary per library.
file(GLOB test_folders CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
foreach(file ${test_folders})
  get_filename_component(folder ${file} DIRECTORY)
  add_subdirectory(${folder})
endforeach()
