cairn_test(cairn_books_test
  SOURCES bookkeeper_test.cc books_admin_test.cc change_feed_test.cc feed_reader_test.cc usage_test.cc
          ../operations/namespace.cc ../requests/files_handlers_test.cc ../requests/service_test.cc
  DEPS cairn_metacluster)
