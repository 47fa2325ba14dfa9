#include "metaserver/api/assembly/metaserver_core.h"

#include <gtest/gtest.h>

#include "tests/metaserver/store/memory_store.h"
#include "tests/support/memory_log.h"
#include "tests/support/new_cluster.h"

namespace cairn {
namespace testing {
namespace {

class UnreachableDisks final : public ChunkRemover {
  void Remove(const v1::ServerRecord&, const v1::RemoveChunksRequest&, Deadline,
              std::function<void(Status)> done) override {
    done({ErrorCode::kUnavailable, "no disks"});
  }
};

TEST(MetaserverCoreTest, ExpiresASilentSessionWithoutThreadsOrRealTime) {
  ManualClock clock;
  TaskScheduler tasks(clock);
  std::vector<LogEntry> entries;
  LeadershipObserver* leadership = nullptr;
  const OpenLog open = [&](StateMachine& machine, LeadershipObserver& observer) {
    leadership = &observer;
    return Result<std::unique_ptr<ReplicatedLog>>(std::make_unique<MemoryLog>(entries, machine));
  };
  const auto state = OpenReplicatedState(MakeMemoryHome(), open, clock).value();
  DiskReserve reserve([] { return DiskSpace(); });
  UnreachableDisks disks;
  MetaserverCore core({*state, tasks, reserve, disks, nullptr, nullptr, nullptr,
                       [] { return ServerId(1); }, 1u << 30});
  EXPECT_EQ(state->ProposeAndWait(FoundingOf({})).value().code(), 0u);
  v1::Command command;
  command.mutable_open_session()->set_client_id("mount");
  const std::string session =
      schema::SessionKey(SessionId(state->ProposeAndWait(command).value().session()));
  EXPECT_TRUE(state->View()->Get(session).value());
  leadership->OnLeading(Term(1));

  const BootTime end = clock.Now() + std::chrono::hours(1);
  while (clock.Now() < end && state->View()->Get(session).value()) clock.Advance(tasks.RunDue());

  EXPECT_FALSE(state->View()->Get(session).value());
  for (const TaskStatus& task : tasks.Describe()) EXPECT_EQ(task.errors, 0u) << task.name;
  tasks.Stop();
}

}  // namespace
}  // namespace testing
}  // namespace cairn
