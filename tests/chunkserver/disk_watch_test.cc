#include "chunkserver/disk_watch.h"

#include <gtest/gtest.h>

#include <functional>
#include <thread>

#include "absl/synchronization/notification.h"
#include "tests/common/forwarding_files.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

// One open, rename or flush of everything waits until the test lets it go.
class FrozenFiles final : public ForwardingFiles {
 public:
  FrozenFiles() : ForwardingFiles(PosixFiles()) {}

  Result<std::unique_ptr<File>> Open(const std::string&, OpenMode) override { return Fail(Wait()); }
  Status Rename(const std::string&, const std::string&) override { return Wait(); }
  Status SyncAll(const std::string&) override { return Wait(); }
  Status Remove(const std::string& path) override { return below_.Remove(path); }
  Status SyncDirectory(const std::string& path) override { return below_.SyncDirectory(path); }

  absl::Notification entered;
  absl::Notification thawed;

 private:
  Status Wait() {
    entered.Notify();
    thawed.WaitForNotification();
    return Status(ErrorCode::kIoError, "thawed");
  }
};

class DiskWatchTest : public testing::Test {
 protected:
  void Make(const std::string& name) {
    ASSERT_THAT(ReplaceFile(PosixFiles(), directory_ / name, "text"), IsOk());
  }
  bool WasProbed() { return PosixFiles().Exists(directory_ / "probe"); }
  // Returns what the watch says when it has seen `call` wait for `time`.
  Duration HungFor(const std::function<void()>& call, Duration time) {
    std::thread caller(call);
    EXPECT_TRUE(files_.entered.WaitForNotificationWithTimeout(absl::Seconds(60)));
    Duration hung = frozen_.HungFor();
    for (; time > 0s; time -= 1s) {
      clock_.Advance(1s);
      hung = frozen_.HungFor();
    }
    files_.thawed.Notify();
    caller.join();
    return hung;
  }

  TemporaryDirectory directory_;
  ManualClock clock_;
  FrozenFiles files_;
  DiskWatch frozen_{directory_.path(), files_, files_, clock_};
  DiskWatch sound_{directory_.path(), PosixFiles(), PosixFiles(), clock_};
};

TEST_F(DiskWatchTest, ADiskHangsUntilItsCallReturns) {
  EXPECT_EQ(HungFor([&] { (void)frozen_.files().Rename("a", "b"); }, 20s), 20s);
  EXPECT_EQ(frozen_.HungFor(), 0s);
}

TEST_F(DiskWatchTest, ASlowCallIsNoHang) {
  EXPECT_EQ(HungFor([&] { (void)frozen_.files().Rename("a", "b"); }, kDiskHangsAfter - 1s), 0s);
}

TEST_F(DiskWatchTest, AFlushOfEverythingMayTakeMinutes) {
  EXPECT_EQ(HungFor([&] { (void)frozen_.files().SyncAll("a"); }, 300s), 0s);
}

TEST_F(DiskWatchTest, AProbeShowsThatAnIdleDiskHangs) {
  Make("identity");
  EXPECT_EQ(HungFor([&] { frozen_.Probe(); }, kDiskHangsAfter), kDiskHangsAfter);
}

TEST_F(DiskWatchTest, ADiskThatFlushesByItselfIsNotProbed) {
  ASSERT_THAT(ReplaceFile(sound_.files(), directory_ / "identity", "text"), IsOk());
  sound_.Probe();
  EXPECT_FALSE(WasProbed());
  sound_.Probe();
  EXPECT_TRUE(WasProbed());
}

TEST_F(DiskWatchTest, NoProbeWritesToAnEmptyMountPointOrAFailedDisk) {
  sound_.Probe();
  Make("identity");
  Make("disk-failed");
  sound_.Probe();
  EXPECT_FALSE(WasProbed());
}

}  // namespace
}  // namespace cairn
