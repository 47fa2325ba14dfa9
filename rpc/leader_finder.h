// Keeps the list of metaservers and decides which one to ask next in a search for the leader.
// Mounts, chunkservers and the command line all search with it. It does no I/O.
#pragma once

#include <optional>
#include <vector>

#include "cairn/v1/metadata.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "rpc/address.h"

namespace cairn {

// Configured addresses stay known for ever. Others are learned from replies. Thread-compatible.
class LeaderFinder {
 public:
  // A group has at most nine metaservers, so a longer list is not trusted.
  static constexpr size_t kMaxLearned = 32;
  static constexpr Duration kSkipHungFor = std::chrono::seconds(1);

  // Which of a listed metaserver's two ports the caller uses.
  enum class Port { kFrames, kGrpc };
  using MemberList = google::protobuf::RepeatedPtrField<v1::MetaserverMember>;

  explicit LeaderFinder(const std::vector<Address>& configured, Port port = Port::kFrames);

  // One search, in which each metaserver is asked at most once. The caller keeps it up to date.
  struct Round {
    Address previous;  // The metaserver that the caller used before this search.
    bool previous_answers = false;
    std::vector<Address> asked;
    std::vector<ServerId> heard;  // These have replied.
    ServerId named;               // The leader according to the latest reply that named one, or 0.
    bool asks_hung = false;       // Metaservers that hung are asked last instead of being skipped.
  };

  // Returns nullopt when the round is over. The previous metaserver goes first if it answers, and
  // last otherwise. The named one goes before the rest, by a configured address if it has one.
  std::optional<Address> Next(const Round& round, BootTime now) const;

  // Records the reply to a FindLeader request.
  void Heard(const Address& from, const v1::FindLeaderResponse& answer);
  // Records that a call to `from` timed out. For frames that counts for all its addresses, its
  // socket and its port. A second gRPC address more likely means that one of the two is outdated.
  void Hangs(const Address& from, BootTime now);
  // Records that a call to `from` ended in time.
  void Responds(const Address& from);
  void Learn(ServerId server, const v1::MetaserverAddress& listed);
  // Takes the leader's list of the group, and forgets learned metaservers that are not in it.
  void SetMembers(const MemberList& members);

  bool Knows(const Address& address) const;
  std::vector<Address> addresses() const {
    std::vector<Address> all;
    all.reserve(members_.size());
    for (const Member& member : members_) all.push_back(member.address);
    return all;
  }
  size_t size() const { return members_.size(); }
  // Counts a metaserver once even if two of its addresses are known.
  size_t servers() const;

 private:
  struct Member {
    Address address;
    bool configured = false;
    ServerId server;  // 0 until it is known.
    BootTime skipped_until{};
  };

  int Rank(const Member& member, const Round& round) const;
  Member* Find(const Address& address);
  void ForgetAllBut(const MemberList& members);

  Port port_;
  std::vector<Member> members_;  // The configured ones come first.
};

}  // namespace cairn
