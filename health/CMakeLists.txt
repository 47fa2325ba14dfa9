cairn_library(cairn_health
  SOURCES item.cc metaserver_health.cc metaserver_view.cc
  DEPS cairn_common cairn_proto)
