// The group of metaservers as one picture, whoever has asked them. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/admin.pb.h"

namespace cairn {

struct MemberView {
  uint32_t server = 0;  // 0: not known
  std::string address;  // frames, HOST:PORT; empty: not known
  std::string grpc;     // where it was, or can be, asked
  std::string host;
  std::string part;             // voter, learner, outgoing; empty: not in the group
  std::string role = "silent";  // leader, follower, candidate, learner, unborn, silent
  uint64_t term = 0, last_index = 0, applied_index = 0;  // by its own word
  std::optional<uint64_t> behind;                        // entries, by the leader's word
  bool needs_snapshot = false;                           // by the leader's word
  bool heard = false;                    // by the leader, whether it answers here or not
  uint64_t disk_total_bytes = 0;         // by its own word; 0: not known
  uint64_t disk_writable_bytes = 0;      // common/disk_room.h
  std::string trouble;                   // in words
  std::vector<v1::HealthItem> findings;  // What it says of its own directory.
  std::optional<int64_t> clock_seconds;  // Its wall clock when it answered.

  // Fills in what a metaserver says of itself.
  void TakeAnswer(const v1::ListMetaserversResponse& says);
  bool Answers() const { return role != "silent"; }
};

struct GroupView {
  std::string cluster_id;  // empty: nobody that answers is in a group
  uint32_t leader = 0;     // by the word of whoever answers; 0: nobody knows one
  bool changing = false;
  std::vector<MemberView> members;  // in order of id, those outside the group last

  const MemberView* Find(uint32_t server) const;
  size_t voters() const;
  // Those that have the group's log and answer, here or the leader.
  size_t answering_voters() const;
  // During a change that takes members out, their old majority is needed too.
  bool HasQuorum() const;
};

}  // namespace cairn
