// What metaservers say to each other, and the memberships in it.
#include "raft/raft_wire.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

void TryMembership(std::string_view bytes) {
  const Result<raft::Membership> membership = raft::DecodeMembership(bytes);
  if (!membership.has_value()) return;
  CAIRN_CHECK(raft::Encode(*membership) == bytes);
  for (const ServerId id : membership->All()) {
    CAIRN_CHECK(membership->Contains(id) && membership->AddressOf(id) != nullptr);
  }
  const bool has_quorum = membership->HasQuorum([](ServerId) { return true; });
  if (!has_quorum) return;  // nobody in it votes
  CAIRN_CHECK(membership->QuorumValue([](ServerId) { return 5; }) == 5);
}

}  // namespace

CAIRN_FUZZ_TARGET(raft_message, std::string_view bytes) {
  TryMembership(bytes);
  v1::RaftMessage proto;
  if (!proto.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  const Result<raft::Message> message = FromProto(proto);
  if (!message.has_value()) return;
  // What is passed on is what came.
  const v1::RaftMessage again = ToProto(*message);
  const Result<raft::Message> same = FromProto(again);
  CAIRN_CHECK(same.has_value());
  CAIRN_CHECK(ToProto(*same).SerializeAsString() == again.SerializeAsString());
}

}  // namespace cairn
