#include "chunkserver/hung_disks.h"

#include <gtest/gtest.h>

#include <memory>

#include "absl/synchronization/notification.h"
#include "tests/common/status_matchers.h"

namespace cairn {
namespace {

struct HangingDisk final : DiskServer {
  const std::string& directory() const override { return path; }
  const Dispatcher& dispatcher() const override { return calls; }
  v1::Hello MakeHello() const override { return {}; }
  ServerId id() const override { return ServerId(1); }
  bool refused() const override { return false; }
  bool Hangs() const override { return hangs; }
  void Start() override {}
  void Join(DiskJoin) override {}
  void Leave() override {}
  void StopWorkers() override {}
  Status Close() override {
    closed = true;
    return OkStatus();
  }

  std::string path = "/disk";
  Dispatcher calls;
  bool hangs = false;
  bool closed = false;
};

TEST(HungDisks, OnlyTheDiskThatHangsIsLeftOpenEvenIfItWakesLater) {
  HungDisks hung;
  HangingDisk stuck;
  HangingDisk sound;
  stuck.hangs = true;
  const auto thawed = std::make_shared<absl::Notification>();
  EXPECT_FALSE(hung.Run(stuck, [thawed] { thawed->WaitForNotification(); }));
  thawed->Notify();
  stuck.hangs = false;

  EXPECT_THAT(hung.Close(stuck), StatusIs(ErrorCode::kUnavailable));
  EXPECT_THAT(hung.Close(sound), IsOk());
  EXPECT_FALSE(stuck.closed);
  EXPECT_TRUE(sound.closed);
  EXPECT_FALSE(hung.empty());
}

}  // namespace
}  // namespace cairn
