cairn_test(cairn_dashboard_test
  SOURCES activity_test.cc cluster_metrics_test.cc dashboard_test.cc group_health_test.cc history_test.cc
          redundancy_test.cc tree_sums_test.cc
  DEPS cairn_metadashboard)
