// Calls the primaries of groups that this disk need not be a member of. Their rows are not kept
// current (decision 0039), so a row is requested again whenever a call to it fails.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>

#include <span>
#include <vector>

#include "chunkserver/replication/layers/stored_layer.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

// A call fails after so long without progress: a short time if the blocks can be decoded instead.
inline constexpr Duration kShortLayerPatience = std::chrono::milliseconds(300);
inline constexpr Duration kLongLayerPatience = std::chrono::seconds(3);

// Thread-safe. All calls block, except IsSilent() and RequestRepair().
class LayerCalls {
 public:
  struct Write {
    v1::WriteLayerRequest request;
    Payload payload{};
  };

  explicit LayerCalls(const ReplicationParts& parts) : parts_(parts) {}

  const ReplicationParts& parts() const { return parts_; }

  // Requests the rows that are unknown or older than these epochs, and waits briefly for them.
  void AwaitRows(const ChunkGroups& groups, std::span<const uint64_t> epochs = {});
  // Fetches the rows of the set anew, and waits briefly for them. Those of other disks may be old.
  void RenewRows(const GroupSet& set);
  // Returns whether the group's primary has recently failed to answer.
  bool IsSilent(PgId group) const;
  bool IsOwn(PgId group) const { return parts_.table.Current(group).role == OwnRole::kPrimary; }

  // These two send all requests at once, and return the answers in the same order. A payload has
  // been checked against its CRCs. kIoError: the group was given up.
  std::vector<Result<LayerReply>> ReadAll(std::span<const v1::ReadLayerRequest> requests,
                                          Duration patience);
  std::vector<Result<v1::WriteLayerResponse>> WriteAll(std::span<const Write> writes);
  Result<LayerReply> Read(const v1::ReadLayerRequest& request, Duration patience) {
    return std::move(ReadAll({&request, 1}, patience).front());
  }
  // Asks every active member instead.
  std::vector<Result<LayerReply>> ReadFromMembers(const v1::ReadLayerRequest& request);
  void RequestRepair(PgId group, ChunkId part);

 private:
  class Replies;

  Result<ServerId> FindPrimary(PgId group) const;
  Result<LayerReply> Take(const v1::ReadLayerRequest& request, Result<RawReply> raw);
  void NoteFailure(PgId group, const Status& status);

  const ReplicationParts& parts_;
  SystemClock clock_;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<ServerId, BootTime> silent_until_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
