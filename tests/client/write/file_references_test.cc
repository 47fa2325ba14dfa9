#include "client/write/file_references.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

TEST(FileReferencesTest, AFileIsAbandonedWithoutNameAndHandles) {
  FileReferences references;
  EXPECT_FALSE(references.IsAbandoned());
  references.AddHandle();
  references.OnUnlinked();
  EXPECT_FALSE(references.IsAbandoned());
  references.RemoveHandle();
  EXPECT_TRUE(references.IsAbandoned());
}

TEST(FileReferencesTest, OnlyASoleHandleIsClosingAndOnlyUntilItWrites) {
  FileReferences references;
  references.AddHandle();
  references.OnClose(/*may_end_intent=*/true);
  EXPECT_TRUE(references.closing());
  references.OnWrite();
  EXPECT_FALSE(references.closing());
  references.AddHandle();
  references.OnClose(/*may_end_intent=*/true);
  EXPECT_FALSE(references.closing());
}

TEST(FileReferencesTest, TheLastHandleTakesTheOwedEventOnce) {
  FileReferences references;
  EXPECT_FALSE(references.OnIntentEnding(/*has_feed=*/true));
  references.AddHandle();
  EXPECT_TRUE(references.OnIntentEnding(/*has_feed=*/true));
  references.AddHandle();
  EXPECT_FALSE(references.TakeOwedEvent());
  references.RemoveHandle();
  EXPECT_TRUE(references.TakeOwedEvent());
  EXPECT_FALSE(references.TakeOwedEvent());
}

}  // namespace
}  // namespace cairn::client
