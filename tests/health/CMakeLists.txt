cairn_test(cairn_health_test SOURCES item_test.cc DEPS cairn_health)
