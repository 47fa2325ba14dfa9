set(parts mount.cc network.cc oracle.cc simulation.cc)
cairn_test(delegation_simulation_test SIMULATOR SOURCES simulation_test.cc ${parts}
           DEPS cairn_meta_api cairn_client)

# These libraries once more, with bugs that can be switched on. Their objects take precedence over the libraries' own.
foreach(library cairn_delegation cairn_meta_placement cairn_meta_machine cairn_meta_leader cairn_meta_api)
  get_target_property(sources ${library} SOURCES)
  get_target_property(folder ${library} SOURCE_DIR)
  list(TRANSFORM sources PREPEND ${folder}/)
  add_library(${library}_with_bugs OBJECT EXCLUDE_FROM_ALL ${sources})
  cairn_setup_target(${library}_with_bugs)
  target_link_libraries(${library}_with_bugs PRIVATE ${library})
  target_compile_definitions(${library}_with_bugs PRIVATE CAIRN_SEEDED_BUGS CAIRN_VERSION="${PROJECT_VERSION}")
endforeach()
add_library(cairn_meta_with_bugs INTERFACE)
foreach(folder machine leader api)
  target_sources(cairn_meta_with_bugs INTERFACE $<TARGET_OBJECTS:cairn_meta_${folder}_with_bugs>)
endforeach()
cairn_executable(delegation_simulation_bugs_test SOURCES seeded_bugs_test.cc ${parts}
                 DEPS cairn_delegation_with_bugs cairn_meta_with_bugs cairn_meta_api cairn_client cairn_test_main)
cairn_nightly_test(delegation_simulation_bugs_test 600)
target_compile_definitions(delegation_simulation_bugs_test PRIVATE CAIRN_SEEDED_BUGS)
