cairn_library(cairn_namespace
  SOURCES names.cc run_set.cc runs.cc times.cc
  DEPS cairn_permissions cairn_common cairn_proto)
file(GLOB operations CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} operations/*.cc rows/*.cc)
cairn_library(cairn_namespace_operations
  SOURCES ${operations}
  DEPS cairn_namespace absl::inlined_vector)
