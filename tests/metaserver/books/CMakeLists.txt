cairn_test(cairn_books_test
  SOURCES bookkeeper_test.cc books_admin_test.cc change_feed_test.cc feed_reader_test.cc usage_test.cc
          ../operations/namespace.cc ../requests/files_handlers_test.cc ../requests/service_test.cc
          ../quotas/quota_admin_test.cc ../quotas/quota_keeper_test.cc ../requests/quota_handlers_test.cc
  DEPS cairn_client cairn_metacluster)
