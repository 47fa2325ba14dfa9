#include "fuse_client/deletion_tracker.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <map>

namespace cairn::fuse {
namespace {

class DeletionTrackerTest : public ::testing::Test {
 protected:
  static constexpr InodeId kDirectory{5};

  void Start(uint32_t process, const std::string& name, uint32_t parent = 0) {
    threads_[process] = {{process, parent}, ++ticks_, name};
  }
  uint64_t IdOf(uint32_t thread) { return tracker_.DeletionOf(thread).id(); }
  bool IsTemporary(uint32_t thread, const char* name) {
    return tracker_.OnUnlink(thread, kDirectory, name, [] { return InodeId(77); }).kind() ==
           v1::Deletion::TEMPORARY;
  }

  ManualClock clock_;
  uint64_t ticks_ = 0;
  int reads_ = 0;
  std::map<uint32_t, ProcessInfo> threads_;
  DeletionTracker tracker_{clock_, [this](uint32_t thread) {
                             ++reads_;
                             return threads_.contains(thread) ? std::optional(threads_[thread])
                                                              : std::nullopt;
                           }};
};

TEST_F(DeletionTrackerTest, OnlyTheRemoversOfALauncherShareItsDeletion) {
  Start(1, "xargs");
  Start(2, "sh", 1);
  Start(3, "rm", 2);
  Start(4, "rm", 1);
  Start(5, "sqlite3", 1);
  EXPECT_EQ(IdOf(3), IdOf(4));
  EXPECT_NE(IdOf(5), IdOf(4));
  EXPECT_EQ(IdOf(99), 0U);
}

TEST_F(DeletionTrackerTest, APauseEndsTheDeletionOfAProgramButNotThatOfRm) {
  Start(1, "rm");
  Start(2, "python3");
  const uint64_t of_rm = IdOf(1);
  const uint64_t of_program = IdOf(2);
  clock_.Advance(std::chrono::seconds(60));
  EXPECT_EQ(IdOf(2), of_program);
  clock_.Advance(std::chrono::minutes(2));
  EXPECT_EQ(IdOf(1), of_rm);
  EXPECT_NE(IdOf(2), of_program);
  clock_.Advance(std::chrono::seconds(1));
  Start(1, "rm");
  EXPECT_NE(IdOf(1), of_rm);
}

TEST_F(DeletionTrackerTest, AFileIsTemporaryForItsCreatorUntilItsDirectoryIsListed) {
  Start(1, "python3");
  threads_[2] = threads_[1];
  Start(3, "python3");
  for (const char* name : {"a", "b", "c"}) tracker_.OnCreated(1, kDirectory, name);
  EXPECT_TRUE(IsTemporary(2, "a"));
  EXPECT_FALSE(IsTemporary(3, "b"));
  tracker_.OnListed(3, kDirectory);
  EXPECT_FALSE(IsTemporary(1, "c"));
}

TEST_F(DeletionTrackerTest, AJournalIsTemporaryForTheThreadThatHasJustClosedIt) {
  Start(1, "python3");
  Start(2, "python3");
  tracker_.OnClosed(1, InodeId(77), /*was_writable=*/true);
  tracker_.OnListed(2, kDirectory);
  EXPECT_TRUE(IsTemporary(1, "db-journal"));
  EXPECT_FALSE(IsTemporary(2, "db-journal"));
  EXPECT_FALSE(IsTemporary(1, "notes"));
  tracker_.OnListed(1, kDirectory);
  EXPECT_FALSE(IsTemporary(1, "db-journal"));
  tracker_.OnClosed(1, InodeId(77), /*was_writable=*/false);
  EXPECT_FALSE(IsTemporary(1, "db-journal"));
  tracker_.OnClosed(1, InodeId(78), /*was_writable=*/true);
  EXPECT_FALSE(IsTemporary(1, "db-journal"));
}

TEST_F(DeletionTrackerTest, OtherThreadsDoNotHideThatAJournalWasClosed) {
  Start(1, "python3");
  tracker_.OnClosed(1, InodeId(77), /*was_writable=*/true);
  for (uint32_t thread = 2; thread < 10000; ++thread) {
    tracker_.OnClosed(thread, InodeId(78), /*was_writable=*/true);
  }
  EXPECT_TRUE(IsTemporary(1, "db-journal"));
}

TEST_F(DeletionTrackerTest, AnOwnLogIsNotTemporaryWhileItIsOpen) {
  Start(1, "python3");
  tracker_.OnCreated(1, kDirectory, "db-wal");
  EXPECT_FALSE(IsTemporary(1, "db-wal"));
  tracker_.OnClosed(2, InodeId(77), /*was_writable=*/true);
  EXPECT_TRUE(IsTemporary(1, "db-wal"));
}

TEST_F(DeletionTrackerTest, ABusyThreadIsLookedUpOnce) {
  Start(1, "sqlite3");
  for (int i = 0; i < 100; ++i) {
    tracker_.OnCreated(1, kDirectory, "journal");
    ASSERT_TRUE(IsTemporary(1, "journal"));
  }
  EXPECT_EQ(reads_, 1);
}

TEST(ReadProcessInfoTest, ItDescribesThisProcess) {
  const ProcessInfo own = ReadProcessInfo(static_cast<uint32_t>(getpid())).value_or(ProcessInfo());
  EXPECT_EQ(own.ids.parent, static_cast<uint32_t>(getppid()));
  EXPECT_GT(own.start_ticks, 0U);
  EXPECT_TRUE(own.name.starts_with("cairn_")) << own.name;
}

}  // namespace
}  // namespace cairn::fuse
