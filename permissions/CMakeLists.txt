cairn_library(cairn_permissions
  SOURCES access.cc acl.cc confinement.cc xattr_rules.cc
  DEPS cairn_common cairn_proto)
