#include "fuse_client/path_retries.h"

#include <gtest/gtest.h>

#include "common/backoff.h"
#include "tests/fuse_client/fake_file_system.h"

namespace cairn::fuse {
namespace {

class PathRetriesTest : public ::testing::Test {
 protected:
  static constexpr InodeId kFile{9};

  void BeginAndPin(PathRetries& retries, uint32_t thread) {
    Entry entry;
    entry.attributes.st_ino = kFile.value;
    entry.attributes.st_mode = S_IFREG;
    const client::PinSource source{[entry] { return entry; },
                                   [this](InodeId, int) { return hold_; }};
    const Deadline deadline = Deadline::After(timing::kMountTimeout);
    retries.Begin(thread);
    retries.AddPin(thread, client::PinByName(files_, {}, source, deadline).value());
  }
  int64_t OpenFiles() const { return hold_.use_count() - 1; }

  FakeFileSystem files_;
  const std::shared_ptr<void> hold_ = std::make_shared<int>();
  PathRetries retries_{[](uint32_t) { return true; }};
};

TEST_F(PathRetriesTest, APinServesOnlyItsThreadAndEndsWithItsOpen) {
  BeginAndPin(retries_, 1);
  retries_.OnReply(2, /*ends_call=*/true);
  EXPECT_NE(retries_.FindPin(1, kFile), nullptr);
  EXPECT_EQ(retries_.FindPin(2, kFile), nullptr);
  retries_.OnReply(1, /*ends_call=*/true);
  EXPECT_EQ(OpenFiles(), 0);
}

TEST_F(PathRetriesTest, ABusyThreadReturnsToOrdinaryLookups) {
  BeginAndPin(retries_, 1);
  for (int i = 0; i < PathRetries::kMaxRequests; ++i) retries_.OnReply(1, /*ends_call=*/false);
  EXPECT_FALSE(retries_.IsRetrying(1));
  EXPECT_EQ(OpenFiles(), 0);
}

TEST_F(PathRetriesTest, AnIdleThreadLosesItsPinsAndAWaitingOneKeepsThem) {
  PathRetries retries([](uint32_t thread) { return thread == 1; }, std::chrono::milliseconds(1));
  BeginAndPin(retries, 1);
  BeginAndPin(retries, 2);
  const Deadline deadline = Deadline::After(std::chrono::seconds(30));
  for (Backoff backoff; OpenFiles() > 1;) ASSERT_TRUE(backoff.Sleep(deadline));
  EXPECT_NE(retries.FindPin(1, kFile), nullptr);
}

}  // namespace
}  // namespace cairn::fuse
