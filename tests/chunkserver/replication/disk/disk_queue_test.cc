#include "chunkserver/replication/disk/disk_queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>

#include "absl/synchronization/notification.h"
#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

class DiskQueueTest : public testing::Test {
 protected:
  static constexpr int kDepth = 4;  // That is three reads, two writes or one sync.

  ~DiskQueueTest() override {
    for (absl::Notification& release : releases_) {
      if (!release.HasBeenNotified()) release.Notify();
    }
    queue_.Stop();
  }

  // The task keeps its thread until Release(number).
  void Occupy(DiskWork kind, size_t number) {
    queue_.Submit(kind, [this, number] {
      ++occupied_;
      releases_.at(number).WaitForNotification();
    });
  }
  void Release(size_t number) { releases_.at(number).Notify(); }
  bool AreOccupied(int threads) {
    return Eventually([&] { return occupied_ == threads; });
  }
  void Note(DiskWork kind, char name) {
    queue_.Submit(kind, [this, name] {
      const absl::MutexLock lock(&mu_);
      order_ += name;
    });
  }
  std::string OrderOf(size_t tasks) {
    const absl::MutexLock lock(&mu_);
    const auto have_run = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return order_.size() >= tasks; };
    mu_.AwaitWithTimeout(absl::Condition(&have_run), absl::Seconds(10));
    return order_;
  }
  void OccupyAllThreads() {
    Occupy(DiskWork::kRead, 0);
    Occupy(DiskWork::kRead, 1);
    Occupy(DiskWork::kWrite, 2);
    Occupy(DiskWork::kRead, 3);
    ASSERT_TRUE(AreOccupied(kDepth));
  }

  ManualClock clock_;
  std::array<absl::Notification, 8> releases_;
  std::atomic<int> occupied_{0};
  absl::Mutex mu_;
  std::string order_ ABSL_GUARDED_BY(mu_);
  DiskQueue queue_{clock_, kDepth};
};

TEST_F(DiskQueueTest, WritesAndSyncsGoBeforeReadsThatCameJustBefore) {
  OccupyAllThreads();
  Note(DiskWork::kRead, 'r');
  clock_.Advance(DiskQueue::kReadHandicap / 2);
  Note(DiskWork::kWrite, 'w');
  Note(DiskWork::kSync, 's');
  Release(0);
  EXPECT_EQ(OrderOf(3), "wsr");
}

TEST_F(DiskQueueTest, AReadThatHasWaitedGoesBeforeNewWrites) {
  OccupyAllThreads();
  Note(DiskWork::kRead, 'r');
  clock_.Advance(2 * DiskQueue::kReadHandicap);
  Note(DiskWork::kWrite, 'w');
  Release(0);
  EXPECT_EQ(OrderOf(2), "rw");
}

TEST_F(DiskQueueTest, StuckReadsLeaveAThreadForWrites) {
  for (size_t number = 0; number < 8; ++number) Occupy(DiskWork::kRead, number);
  ASSERT_TRUE(AreOccupied(3));
  Note(DiskWork::kWrite, 'w');
  EXPECT_EQ(OrderOf(1), "w");
}

TEST_F(DiskQueueTest, StuckWritesAndSyncsLeaveAThreadForReads) {
  for (size_t number = 0; number < 8; ++number) {
    Occupy(number % 2 == 0 ? DiskWork::kWrite : DiskWork::kSync, number);
  }
  ASSERT_TRUE(AreOccupied(3));
  Note(DiskWork::kRead, 'r');
  EXPECT_EQ(OrderOf(1), "r");
}

TEST_F(DiskQueueTest, ATaskLeavesItsSequelToItsOwnThread) {
  std::thread::id first;
  std::thread::id second;
  queue_.Submit(DiskWork::kWrite, [&] {
    first = std::this_thread::get_id();
    queue_.SubmitFromTask(DiskWork::kSync, [&] { second = std::this_thread::get_id(); });
  });
  ASSERT_TRUE(queue_.AwaitIdle(Deadline::After(std::chrono::seconds(10))));
  EXPECT_EQ(first, second);
}

TEST_F(DiskQueueTest, BackgroundWorkWaitsForClientsButNotForEver) {
  Occupy(DiskWork::kRead, 0);
  const Deadline patience = Deadline::After(DiskQueue::kBackgroundPatience);
  queue_.YieldToClients();
  EXPECT_TRUE(patience.Passed());
}

TEST_F(DiskQueueTest, StoppingDropsNoTask) {
  for (int i = 0; i < 100; ++i) Note(DiskWork::kSync, 's');
  queue_.Stop();
  Note(DiskWork::kRead, 'r');
  EXPECT_EQ(OrderOf(0), std::string(100, 's') + "r");
}

// The tests below see the queue from outside a server.

TEST(BusyDiskTest, AReadDoesNotWaitForAStuckWriteOfTheSameCaller) {
  const ChunkId other{InodeId(6), 0};
  absl::Notification release;
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, other, 0, Block('o'), 1)->code(), ErrorCode::kOk);
  cluster.DoNotAwaitDisks();
  cluster.store(kA).OnWrite([&](const ChunkWrite&) { release.WaitForNotification(); });
  const AnswerPtr write = cluster.Write(kA, kChunk, 0, Block('n'), 2);
  EXPECT_EQ(cluster.Read(kA, other, 0, kBlockSize)->code(), ErrorCode::kOk);
  EXPECT_FALSE(write->done());
  release.Notify();
  EXPECT_EQ(write->code(), ErrorCode::kOk);
}

TEST(BusyDiskTest, AReadWhoseCallerHasGivenUpIsNotDone) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('o'), 1)->code(), ErrorCode::kOk);
  cluster.store(kA).Corrupt(kChunk, 0);  // A read of it would be counted.
  EXPECT_EQ(cluster.Read(kA, kChunk, 0, kBlockSize, true, Duration::zero())->code(),
            ErrorCode::kDeadlineExceeded);
  EXPECT_EQ(cluster.store(kA).Counters().checksum_errors, 0U);
}

class LateMemberTest : public testing::Test {
 protected:
  LateMemberTest() {
    cluster_.SetGroup({{kA}, {kB}, {kC}});
    cluster_.WaitReady(kA);
  }

  // Tells the primary that calls have timed out, until `done` holds.
  bool TimeOutUntil(const std::function<bool()>& done) {
    const ReplicationParts& parts = cluster_.replication(kA).parts();
    return Eventually([&] {
      parts.peer_health.Failed(*parts.groups.Find(kGroup), Epoch(cluster_.epoch()), kB,
                               Status(ErrorCode::kDeadlineExceeded, "late"));
      return done();
    });
  }

  ReplicationCluster cluster_;
};

TEST_F(LateMemberTest, IsNotReportedWhileItsDiskFinishesWrites) {
  EXPECT_TRUE(TimeOutUntil([&] {
    cluster_.replication(kB).parts().disk.NoteWritten();
    return cluster_.replication(kA).parts().peer_health.WasBusy(kB);
  }));
  EXPECT_TRUE(cluster_.reports().empty());
}

TEST_F(LateMemberTest, IsNotReportedWhileThePrimarysDiskIsSlowToo) {
  const ReplicationParts& parts = cluster_.replication(kA).parts();
  const auto release = std::make_shared<absl::Notification>();
  EXPECT_FALSE(parts.disk.queue().IsOverloaded());
  parts.disk.queue().Submit(DiskWork::kSync, [release] { release->WaitForNotification(); });
  EXPECT_TRUE(Eventually([&] { return parts.disk.queue().IsOverloaded(); }));
  release->Notify();
  EXPECT_TRUE(TimeOutUntil([&] { return parts.peer_health.WasBusy(kB); }));
  EXPECT_TRUE(cluster_.reports().empty());
}

TEST_F(LateMemberTest, IsReportedIfItsDiskFinishesNone) {
  cluster_.store(kB).FailWrites(Status(ErrorCode::kBusy, "for ever"));
  const AnswerPtr write = cluster_.Write(kA, kChunk, 0, Block('n'), 1);
  EXPECT_TRUE(TimeOutUntil([&] { return !cluster_.reports().empty(); }));
  EXPECT_FALSE(cluster_.replication(kA).parts().peer_health.WasBusy(kB));
}

TEST_F(DiskQueueTest, TimingsIncludeQueueTimeAndUnfinishedTasks) {
  Occupy(DiskWork::kSync, 0);
  Note(DiskWork::kSync, 's');
  clock_.Advance(std::chrono::seconds(2));
  const DiskQueue::Timings hung = queue_.TakeTimings();
  EXPECT_EQ(hung.unfinished, 2u);
  EXPECT_EQ(hung.oldest, std::chrono::seconds(2));
  Release(0);
  ASSERT_TRUE(queue_.AwaitIdle(Deadline::After(std::chrono::seconds(10))));
  const DiskQueue::Timings idle = queue_.TakeTimings();
  EXPECT_EQ(idle.completed.total(), std::chrono::seconds(4));
  EXPECT_EQ(idle.oldest, Duration::zero());
  EXPECT_EQ(queue_.TakeTimings().completed.count(), 0u);
}

}  // namespace
}  // namespace cairn
