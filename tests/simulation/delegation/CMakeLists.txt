set(parts mount.cc network.cc oracle.cc simulation.cc)
cairn_test(delegation_simulation_test SOURCES simulation_test.cc ${parts} DEPS cairn_metadata cairn_client)

# These files once more, with bugs that can be switched on. They take precedence over the libraries' own.
set(seeded client/delegation/delegation_state.cc metaserver/operations/commit_changes.cc
    metaserver/service/delegation_grants.cc metaserver/service/metadata_service.cc
    metaserver/sessions/lease_delegations.cc)
list(TRANSFORM seeded PREPEND ${CMAKE_SOURCE_DIR}/)
cairn_executable(delegation_simulation_bugs_test SOURCES seeded_bugs_test.cc ${parts} ${seeded}
                 DEPS cairn_metadata cairn_client cairn_test_main)
cairn_full_test(delegation_simulation_bugs_test 600)
target_compile_definitions(delegation_simulation_bugs_test PRIVATE CAIRN_SEEDED_BUGS)
