cairn_suite(hosts_collection ci 4 COMMAND collection_test.py MetricsTest ManualTest)
cairn_suite(hosts_ansible full 4 COMMAND collection_test.py CollectionTest)

# These share the packages and the host image, which the first of them builds.
foreach(name playbooks recipes rolling_upgrade)
  cairn_suite(hosts_${name} nightly ALONE ON_HOST COMMAND ${name}_test.py)
endforeach()
cairn_suite(hosts_rolling_upgrade_0.3 nightly ALONE ON_HOST COMMAND rolling_upgrade_test.py 0.3)
cairn_suite(hosts_manual nightly ALONE ON_HOST COMMAND run_manual.py)
