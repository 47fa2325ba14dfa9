// Sends an ordered write from the primary to the other members, a large one along a chain, and
// answers it once every required member has it.
//
// An ordered write is never abandoned (rule C7). A member that fails is sent it again until it has
// the write or an epoch has removed the member. Until then nobody reads those blocks.
#pragma once

#include <span>
#include <vector>

#include "chunkserver/replication/group/placement_group.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

// No method waits for a peer's answer. Thread-safe.
class WriteForwarder {
 public:
  explicit WriteForwarder(const ReplicationParts& parts) : parts_(parts) {}

  // REQUIRES: this is the turn in which the write was ordered, and it is on this disk.
  // `keep_alive` is held during the first attempts only, so that the client of a primary that is
  // cut off from its members times out and looks for the next one.
  void Forward(const WriteInFlight& flight, const std::shared_ptr<void>& keep_alive);
  // Looks at the group's writes again, because the map or the required members have changed.
  void Resume(PlacementGroup& group);

  // Returns the answer to a write, which warns the writer before a disk of the group is full. The
  // write that meets the full disk then waits for its own answer.
  v1::WriteChunkResponse MakeAnswer(PgId group, ChunkVersion version,
                                    uint32_t present_blocks) const;

 private:
  // Sends the write to the first member of `chain`, which passes it on to the others. Only the
  // first send may ask for a sync, so a slow disk cannot keep a write from finishing.
  void Send(const WriteInFlight& flight, std::vector<ServerId> chain,
            v1::ReplicateRequest::Sync sync, std::shared_ptr<void> keep_alive);
  void GiveUpOldChain(const WriteInFlight& flight);
  // `sent_trim` is the generation of the trim that went with the write.
  void OnChainAnswer(const WriteInFlight& flight, std::span<const ServerId> chain,
                     uint64_t sent_trim, const v1::ReplicateResponse& response);
  void OnAnswer(const WriteInFlight& flight, ServerId server, uint64_t sent_trim,
                const v1::ReplicateResponse& response);
  void OnConfirmed(const WriteInFlight& flight, ServerId server,
                   const v1::ReplicateResponse& response);
  void OnFailed(const WriteInFlight& flight, ServerId server, const Status& status);
  // Makes the trim that `source` has made, here and then at all other members. REQUIRES: a turn.
  Status MakeTrim(const WriteInFlight& flight, ServerId source, const FileState& trim);

  // Leaves the write to a resend, without blaming the member.
  void PutOff(const WriteInFlight& flight, ServerId server);
  void ResendLater(const WriteInFlight& flight, ServerId server, int attempts);
  // Resends all failed writes of the chunk, in their order.
  void Resend(PlacementGroup& group, const ChunkGatePtr& gate, ServerId server);

  // Ends the write if it can end, and finds members that have become required meanwhile.
  void Settle(const WriteInFlight& flight);
  // Returns false if another thread has ended it.
  static bool End(const WriteInFlight& flight, bool is_complete);
  void SyncHere(const PendingWritePtr& write);

  const ReplicationParts& parts_;
};

}  // namespace cairn
