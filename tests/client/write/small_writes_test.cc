#include "client/write/small_writes.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

void Write(SmallWrites& writes, uint64_t offset, std::string_view bytes) {
  writes.Write(offset, std::as_bytes(std::span(bytes)));
}
std::string Over(const SmallWrites& writes, std::string contents) {
  writes.LayOver(contents);
  return contents;
}

TEST(SmallWritesTest, LieOverOtherContentsWhereTheyWereWrittenAndNowhereElse) {
  SmallWrites writes;
  Write(writes, 1, "B");
  Write(writes, 5, "FG");
  EXPECT_EQ(Over(writes, "abcdefghi"), "aBcdeFGhi");
  EXPECT_EQ(Over(writes, "ab"), std::string("aB\0\0\0FG", 7));
  EXPECT_EQ(writes.end(), 7u);
}

TEST(SmallWritesTest, NewerOnesComeOnTop) {
  SmallWrites older, newer;
  Write(older, 0, "older");
  Write(newer, 3, "NEW");
  older.Add(newer);
  EXPECT_EQ(Over(older, ""), "oldNEW");
  SmallWrites none;
  none.Add(older);
  EXPECT_EQ(Over(none, ""), "oldNEW");
  none.Add({});
  EXPECT_EQ(none.written().runs().size(), 1u);
}

}  // namespace
}  // namespace cairn::client
