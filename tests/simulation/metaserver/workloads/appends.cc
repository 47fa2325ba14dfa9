// Two mounts append to one log and sync without commits, while it is read, truncated and
// snapshotted (rule L5).
#include <algorithm>

#include "cairn/v1/snapshots.pb.h"
#include "metaserver/machine/layers/file_layers.h"
#include "tests/simulation/metaserver/workloads/workload.h"

namespace cairn::testing {
namespace {

// The model stores one block for each append.
constexpr uint64_t kAppendBytes = kModelChunkSize / 16;
constexpr uint64_t kLongestLog = uint64_t{3} * kModelChunkSize;

struct SharedLog {
  InodeId inode;
  uint64_t synced_bytes = 0;
  uint64_t truncations = 0;
};

v1::TokenClaims ClaimsForLog(const ReadView& view, InodeId inode, const v1::FileMap& file) {
  v1::TokenClaims claims;
  claims.set_inode(inode.value);
  claims.set_generation(file.generation());
  CAIRN_CHECK(DescribeLayers(view, inode, file, claims).ok());
  return claims;
}

class AppendingMount {
 public:
  AppendingMount(World& world, SharedLog& log) : world_(world), log_(log) {}

  // Returns when the session is lost, or when the mount unmounts without a flush.
  void Run() {
    for (; world_.IsFaulty() && IsAlive(); world_.Rest(300ms)) {
      if (!AnswerRecalls()) continue;
      if (!may_write_ && world_.random().Chance(300)) AcquireLease();
      if (may_write_ && (size_ >= kLongestLog || world_.random().Chance(100))) Truncate();
      // It does not notice an eviction meanwhile.
      for (; may_write_ && world_.random().Chance(850); world_.Sleep(100ms)) Append();
      if (world_.random().Chance(100)) return;
      if (world_.random().Chance(300)) Commit();
    }
  }

 private:
  bool IsAlive() const { return client_.session() == session_; }
  uint64_t committed_size() const { return entry_.attributes().size(); }

  template <typename Request>
  bool Change(v1::Method method, Request request) {
    *request.mutable_id() = client_.NextId();
    request.mutable_id()->set_session(session_);
    request.set_inode(log_.inode.value);
    const Result<v1::EntryResponse> entry = client_.Call(method, request);
    if (entry) entry_ = *entry;
    may_write_ = may_write_ && entry;
    return entry.has_value();
  }

  // Returns true if the mount owes no answer.
  bool AnswerRecalls() {
    listen_.set_session(session_);
    const auto news = client_.Call<v1::ListenResponse>(v1::METADATA_LISTEN, listen_);
    listen_.Clear();
    if (!news) return false;
    if (std::exchange(term_, news->term()) != news->term()) client_.Open();
    for (const v1::Recall& recall : news->recalls()) {
      if (recall.keep() != v1::LEASE_WRITE) {
        may_write_ = false;
        Commit();
      }
      v1::RecallAnswer& answer = *listen_.add_answers();
      answer.set_number(recall.number());
      if (is_dirty_) answer.set_size(size_);
    }
    return listen_.answers().empty() && IsAlive();
  }

  // The holder calls it too, for a token of the current era.
  void AcquireLease() {
    v1::ExtendRequest request;
    request.mutable_chunks()->set_count(kChunksOfNewFile);
    may_write_ = Change(v1::METADATA_EXTEND, request) && entry_.lease() == v1::LEASE_WRITE &&
                 world_.Lives(session_);
    if (!may_write_) return;
    if (!is_dirty_) size_ = committed_size();
    world_.Expect(size_ >= log_.synced_bytes, "rule L5: a writer finds a synced append missing");
    token_ = ClaimsForLog(*world_.View(), log_.inode, world_.RecordAt("logs/log").file());
  }

  void Append() {
    ModelChunkserver& server = world_.chunkserver();
    if (!server.HasLease() || server.IsFenced(session_)) return;
    v1::AppendRecord record;
    record.set_session(session_);
    record.set_generation(entry_.file().generation());
    record.set_size(size_ + kAppendBytes);
    if (!server.disks.Write(token_, entry_.file(), size_, 1)) return AcquireLease();
    server.disks.RecordAppend(token_, record);
    const bool is_in_last_chunk =
        committed_size() > 0 && (committed_size() - 1) / kModelChunkSize == size_ / kModelChunkSize;
    size_ = record.size();
    is_dirty_ = true;
    const uint64_t truncations = log_.truncations;
    if (is_announced_ && is_in_last_chunk) {
      world_.Count(world_.Lives(session_) ? "deferred appends" : "appends after an eviction");
    } else if (!Commit()) {
      return;
    }
    if (truncations == log_.truncations) log_.synced_bytes = std::max(log_.synced_bytes, size_);
  }

  bool Commit() {
    if (!is_dirty_) return true;
    v1::CommitWriteRequest request;
    request.set_end(size_);
    request.set_generation(entry_.file().generation());
    request.add_runs()->set_count(static_cast<uint32_t>((size_ - 1) / kModelChunkSize + 1));
    request.set_defers_appends(!is_announced_);
    if (!Change(v1::METADATA_COMMIT_WRITE, request)) return false;
    is_announced_ = true;
    is_dirty_ = false;
    return true;
  }

  void Truncate() {
    if (!Commit()) return;
    v1::SetAttributesRequest request;
    request.set_size(size_ >= kLongestLog ? 0 : size_ - std::min(size_, 2 * kAppendBytes));
    log_.synced_bytes = std::min(log_.synced_bytes, request.size());
    ++log_.truncations;
    if (Change(v1::METADATA_SET_ATTRIBUTES, request)) AcquireLease();
  }

  World& world_;
  SharedLog& log_;
  Client client_{world_, /*takes_leases=*/true};
  const uint64_t session_ = client_.session();
  v1::ListenRequest listen_;
  v1::EntryResponse entry_;
  v1::TokenClaims token_;
  uint64_t term_ = 0;
  uint64_t size_ = 0;
  bool may_write_ = false;
  bool is_dirty_ = false;
  bool is_announced_ = false;
};

// The log at `path` must have all that was synced `before`.
void CheckLogSize(World& world, const SharedLog& log, const SharedLog& before,
                  const std::vector<std::string>& path) {
  v1::Attributes found = world.RecordAt("logs").attributes();
  for (const std::string& name : path) {
    v1::LookupRequest request;
    request.set_parent(found.inode());
    request.set_name(name);
    const auto entry = world.Call<v1::EntryResponse>(v1::METADATA_LOOKUP, request);
    if (!entry) return;
    found = entry->attributes();
  }
  if (log.truncations != before.truncations) return;
  world.Count(path.size() == 1 ? "log sizes" : "log snapshots");
  world.Expect(found.size() >= before.synced_bytes, "rule L5: a synced append is missing");
}

void SnapshotLog(World& world, const SharedLog& log) {
  const SharedLog before = log;
  v1::CreateSnapshotRequest create;
  create.set_inode(world.InodeAt("logs"));
  create.set_nonce(world.random().Next());
  create.set_name(std::to_string(create.nonce()));
  if (!world.Call<v1::SnapshotInfo>(v1::FILES_CREATE_SNAPSHOT, create)) return;
  CheckLogSize(world, log, before, {".snapshots", create.name(), "log"});
  world.Rest(5s);
  v1::RemoveSnapshotRequest remove;
  remove.set_inode(create.inode());
  remove.set_name(create.name());
  (void)world.Call<v1::RemoveSnapshotResponse>(v1::FILES_REMOVE_SNAPSHOT, remove).has_value();
}

void CheckLogHasNoGap(World& world, const SharedLog& log) {
  const v1::InodeRecord file = world.RecordAt("logs/log");
  const uint64_t size = file.attributes().size();
  const std::optional<Blocks> blocks = world.chunkserver().disks.Read(
      ClaimsForLog(*world.View(), log.inode, file.file()), file.file(), size);
  world.Expect(!blocks || blocks->size() == size / kAppendBytes,
               "rule L5: the size shows bytes that are not stored");
}

}  // namespace

void RunAppends(World& world) {
  Workload workload(world);
  workload.Prepare({Mkdir("logs"), Put("logs/log")});
  SharedLog log{InodeId(world.InodeAt("logs/log"))};
  for (int i = 0; i < 2; ++i) {
    workload.Spawn([&] {
      while (world.IsFaulty()) AppendingMount(world, log).Run();
    });
  }
  workload.Spawn([&] {
    for (; world.IsFaulty(); world.Rest(1s)) CheckLogSize(world, log, SharedLog(log), {"log"});
  });
  workload.Spawn([&] {
    for (; world.IsFaulty(); world.Rest(5s)) SnapshotLog(world, log);
  });
  workload.Always([&] { CheckLogHasNoGap(world, log); });
  workload.Join();
  CheckLogSize(world, log, log, {"log"});
}

}  // namespace cairn::testing
