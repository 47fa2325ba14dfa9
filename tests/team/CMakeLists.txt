# The ci tier has a fixed seed. The longer runs print the one that they have drawn.
function(cairn_soak name label minutes weight)
  math(EXPR seconds "${minutes} * 60 + 90")
  math(EXPR timeout "${seconds} * 2 + 900")
  cairn_suite(${name} ${label} ${weight} TIMEOUT ${timeout}
              COMMAND team_test.py --minutes ${minutes} --logs ${CMAKE_CURRENT_BINARY_DIR}/logs ${ARGN})
  set_tests_properties(${name} PROPERTIES COST ${seconds})
endfunction()

if(CAIRN_SANITIZE)
  # Ten sanitized processes miss their timeouts with less than two cores.
  cairn_soak(team_sanitized sanitized_cluster 2 8)
  cairn_soak(team_sanitized_nightly sanitized_cluster_nightly 20 8)
else()
  cairn_soak(team_quick ci 2 3 --seed 1 --faults restart power_cut full_disk replacement crash)
  cairn_soak(team full 20 3)
  set_tests_properties(team PROPERTIES RESOURCE_LOCK soak)
  cairn_soak(team_nightly nightly 60 3)
  cairn_soak(team_moving nightly 60 3 --keep-moving)
  cairn_soak(team_failover nightly 10 4 --failover)
  cairn_soak(team_undo nightly 15 4 --busy undo undo_beside_database)
  cairn_soak(team_jobs nightly 6 4 --workloads render_farm unsynced_scratch --busy render_farm
             --faults blackout power_cut long_outage)
  cairn_suite(team_verdicts ci 1 ON_HOST COMMAND verdicts_test.py)
endif()
