cairn_test(cairn_permissions_test
  SOURCES access_test.cc acl_test.cc confinement_test.cc xattr_rules_test.cc
  DEPS cairn_meta_api)
