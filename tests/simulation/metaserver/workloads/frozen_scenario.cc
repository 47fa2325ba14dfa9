// A tree that is frozen, thawed and rewritten, beside readers without leases and mounts that try to
// change it.
#include <algorithm>

#include "tests/simulation/metaserver/workloads/workload.h"

namespace cairn::testing {
namespace {

constexpr uint32_t kNoticeSeconds = 10;
constexpr int kFreezesPerSeed = 50;

struct FrozenRounds {
  // What a reader has of the tree.
  struct Copy {
    uint64_t serial = 0;
    uint64_t version = 0;
    std::string data;
    int chunk_bytes = 0;
  };

  void Publish() {
    Client client(world);
    const auto insist = [&](const v1::Step& step) {
      while (world.IsSound() && !client.Run({step})) world.Sleep(1s);
    };
    for (int round = 0; round < kFreezesPerSeed && world.IsFaulty(); ++round) {
      insist(Do(v1::Step::FREEZE, "t", kNoticeSeconds));
      world.Rest(5s);
      while (world.IsSound() && IsFrozen() && !client.Run({Do(v1::Step::THAW, "t")})) continue;
      while (world.IsSound() && IsFrozen()) world.Sleep(200ms);
      insist(Put("t/f", std::to_string(round)));
      world.Count("rounds");
      world.Rest(2s);
    }
    world.Calm();
  }

  void Read() {
    Client client(world);
    v1::ConfirmRequest confirm;
    confirm.add_tops(world.InodeAt("t"));
    v1::PeekRequest peek;
    peek.set_inode(confirm.tops(0));
    peek.set_name("f");
    peek.set_wants_contents(true);
    for (; world.IsFaulty(); world.Rest(2s)) {
      const BootTime sent = world.Now();
      const auto confirmed = client.CallOnce<v1::ConfirmResponse>(v1::METADATA_CONFIRM, confirm);
      if (confirmed && confirmed->promises_size() == 1) {
        promised_serial = confirmed->promises(0).serial();
        promise_ends = sent + 1s * confirmed->promises(0).notice_seconds();
      }
      Check();
      if (world.Now() >= promise_ends || copy.serial == promised_serial) continue;
      const auto seen = client.CallOnce<v1::PeekResponse>(v1::METADATA_PEEK, peek);
      if (!seen || seen->trees().empty() || seen->trees(0).serial() != promised_serial) continue;
      copy = {promised_serial, seen->entry().attributes().version(),
              seen->child().file().inline_data(), chunk_bytes};
      Check();
    }
  }

  // The reader may be paused, but its kernel would answer from the copy at any moment.
  void Check() {
    if (copy.serial != promised_serial || world.Now() >= promise_ends) return;
    world.Count("uses of a promise");
    world.Expect(IsFrozen(), "rule F2: a thaw has ended before a promise");
    world.Expect(copy.data == world.RecordAt("t/f").file().inline_data() &&
                     copy.version == world.RecordAt("t").attributes().version() &&
                     copy.chunk_bytes == chunk_bytes,
                 "rule F1: a reader has old bytes of a frozen tree");
  }
  bool IsFrozen() { return world.RecordAt("t").attributes().frozen_top() != 0; }

  // Chunkservers take the bytes until the session is shut out.
  void Scribble() {
    Client client(world);
    for (; world.IsFaulty(); world.Rest(30s)) {
      const uint64_t session = client.session();
      if (const uint64_t inode = client.Create("t", "w"); inode != 0) {
        world.Rest(4s);
        if (world.Lives(session)) ++chunk_bytes;
        Check();
        client.Commit(inode, /*last=*/true);
      }
      if (world.InodeAt("t/w") != 0) client.Run({Remove("t/w")});
    }
  }

  void ChangeUnderDelegation() {
    Client client(world, /*takes_leases=*/true);
    for (; world.IsFaulty(); world.Rest(60s)) {
      client.Open();
      v1::CommitChangesRequest request;
      *request.mutable_id() = client.NextId();
      request.mutable_acquire()->set_directory(world.InodeAt("t"));
      request.mutable_acquire()->set_max_names(100);
      request.set_reserve_inodes(1);
      const auto grant =
          client.Call<v1::CommitChangesResponse>(v1::METADATA_COMMIT_CHANGES, request);
      request.Clear();
      if (grant && grant->granted_size() > 0) {
        world.Count("delegations");
        world.Rest(1s);
        v1::Command command;
        command.set_new_inode(grant->first_inode());
        command.mutable_make_directory()->set_parent(world.InodeAt("t"));
        command.mutable_make_directory()->set_name(std::to_string(grant->first_inode()));
        request.add_changes()->set_command(command.SerializeAsString());
      }
      *request.mutable_id() = client.NextId();
      request.set_release(true);
      (void)client.Call<v1::CommitChangesResponse>(v1::METADATA_COMMIT_CHANGES, request);
    }
  }

  // The answer was made between the two times that the client knows.
  void ReadWithLag() {
    Client client(world);
    v1::PeekRequest peek;
    peek.set_inode(kRootInode.value);
    peek.set_max_age_ms(5000);
    for (; world.IsFaulty(); world.Rest(3s)) {
      const BootTime sent = world.Now();
      const auto seen = client.CallOnce<v1::PeekResponse>(v1::METADATA_PEEK, peek);
      if (!seen) continue;
      world.Count("lagging reads");
      const std::vector<BootTime>& commits = world.commit_times();
      world.Expect(seen->age_ms() <= peek.max_age_ms() &&
                       (seen->index() == commits.size() ||
                        commits.at(seen->index()) + 1ms * seen->age_ms() >= sent),
                   "rule F3: an answer is older than it says");
      world.Expect(commits.at(seen->index() - 1) + 1ms * seen->quiet_ms() <= world.Now(),
                   "rule F4: an answer has a change from the time that it calls quiet");
    }
  }

  World& world;
  int chunk_bytes = 0;
  Copy copy{};
  uint64_t promised_serial = 0;
  BootTime promise_ends{};
};

}  // namespace

void RunFreezes(World& world) {
  Workload workload(world);
  workload.Prepare({Mkdir("t"), Put("t/f")});
  FrozenRounds rounds{world};
  workload.Spawn([&] { rounds.Publish(); });
  workload.Spawn([&] { rounds.Read(); });
  workload.Spawn([&] { rounds.Scribble(); });
  workload.Spawn([&] { rounds.ChangeUnderDelegation(); });
  workload.Spawn([&] { rounds.ReadWithLag(); });
  workload.Always([&] { rounds.Check(); });
  workload.Join();
}

}  // namespace cairn::testing
