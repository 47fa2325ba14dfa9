// Brings the commit marks from primaries to their replicas, which need them to answer reads (rule
// C8). A mark travels with each sync, and a replica asks for it when it has newer writes.
#pragma once

#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/parts.h"
#include "rpc/dispatcher.h"

namespace cairn {

using FetchMarksCall = Call<v1::FetchMarksRequest, v1::FetchMarksResponse>;

// Thread-safe.
class MarkExchange {
 public:
  static constexpr int kMaxGroupsPerRequest = 1000;

  explicit MarkExchange(const ReplicationParts& parts) : parts_(parts) {}

  // Returns nothing unless this server serves the group as its primary.
  std::optional<v1::CommitMark> MarkOf(PgId id) const;
  void Answer(const FetchMarksCall& call) const;

  // Ignores a mark that is not from the primary of the epoch that the table has.
  void Take(const v1::CommitMark& mark, ServerId sender);
  // Asks each primary for the marks that are behind. It does not wait, and is called regularly.
  void FetchMissing();

 private:
  void Fetch(ServerId primary, const v1::FetchMarksRequest& request);

  const ReplicationParts& parts_;
  absl::Mutex mu_;
  absl::flat_hash_set<ServerId> asked_ ABSL_GUARDED_BY(mu_);  // These have not answered yet.
};

}  // namespace cairn
