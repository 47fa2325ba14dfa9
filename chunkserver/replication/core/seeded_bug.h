// Bugs that the simulator of chunk replication must find. They exist only where CAIRN_SEEDED_BUGS
// is defined: in one test binary, which compiles replication for itself. Everywhere else
// ReplicationBugIs() is a constant false.
#pragma once

namespace cairn {

enum class ReplicationBug {
  kNone,
  kLeaseNeverEnds,         // C1: serves although its lease has run out
  kPowerLossForgotten,     // C3: an fsync does not ask whether power was lost since the write
  kRequiredMemberIgnored,  // C4: a member about to become active is not waited for
  kPeeringSkipped,         // C6: a new primary serves before it has compared the copies
  kBarrierIgnored,         // C6: what an older epoch let in is not waited for
  kFailedMemberIgnored,    // C7: a write is answered although a member failed it
  kGapApplied,             // C7: a member applies a write before the one it follows
  kReadBesideWrites,       // C8: blocks are read while a write to them is under way
  kRetryRunAgain,          // C8: a finished write is run again when its retry comes
  kMissingIsHole,          // C10: a chunk that is absent here is a hole
  kDamageKept,             // C12: a bad block counts as mended as it is
  kWitnessesIgnored,       // C3: a restarted source serves without comparing the other members
  kSourceActivatedAlone,   // C3: a restarted source is activated before a witness is backfilled
  kRemovedComesBack,       // C9: a chunk that any member has is kept, whatever the inode says
  kAnyCopyHeals,           // C3: a torn block is taken from a copy that may have gone back in time
  kServesWithoutRoom,      // C6: a primary with a full disk serves without what does not fit
  kUncommittedRead,        // C8: a replica answers a read whatever its mark is
  kMarkPassesOpenWrite,    // C8: the mark does not stop at a write in flight
  kChainTrusted,           // C7: the first member's confirmation counts for the whole chain
  kLateRelayApplied,       // C9: a relayed write that comes after its resend is applied again
  kOthersTakenForEqual,    // C6: a member that returns is compared only by the recent changes
  kCrcIsIdentity,          // C15: a backfill skips blocks with equal CRCs
  kWriteDropsAppend,       // L5: a later write replaces the record of a synced append
  kCopyDropsAppend,        // L5: a copy of a chunk lacks that record
  kOldEraServed,           // S3: a token is served although a later era is known
  kEraNotFlushed,          // S4: an era counts as synced without a flush
  kDamageFallsThrough,     // S5: a bad block is read from the layer below
  kMissingFallsThrough,    // S5: a chunk that the primary has lost is taken for an absent one
  kFoldNotSynced,          // S6: a fold is answered before it is on disk
  kWritesInAnyGroup,       // E1: a request is served outside the group of the token's top
  kOldMoveWrites,          // E2: a move writes although its era has passed
  kMoveNotSynced,          // E3: a move is answered before it is on disk
  kDecodesUnchecked,       // E4: parts and decoded blocks are not compared with the writer's CRCs
  kOtherMatrix,            // E5: parity is computed with another matrix than the format's
  kRebuildNeedsSpare,      // E7: a rebuild waits for one part more than the code needs
  kOnePartProvesAbsence,   // E8: a coded chunk is absent if one part is
  kOldTokenSeesHole,       // E9: a token from before a move is told that a chunk is absent
};

#ifdef CAIRN_SEEDED_BUGS
// Set by the test before a run.
inline ReplicationBug active_replication_bug = ReplicationBug::kNone;
inline bool ReplicationBugIs(ReplicationBug bug) {
  return active_replication_bug == bug;
}
#else
constexpr bool ReplicationBugIs(ReplicationBug) {
  return false;
}
#endif

}  // namespace cairn
