cairn_test(cairn_jobs_test
  SOURCES tree_job_steps_test.cc ../operations/namespace.cc
  DEPS cairn_metadata)
