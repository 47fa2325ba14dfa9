cairn_test(cairn_transactions_test
  SOURCES coordination_test.cc expirer_test.cc request_check_test.cc transact_test.cc transactor_test.cc
          ../frozen/frozen_trees_test.cc ../queues/jobs_test.cc
  DEPS cairn_metacluster)
