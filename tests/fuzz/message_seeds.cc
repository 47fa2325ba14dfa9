#include "cairn/v1/cluster.pb.h"
#include "cairn/v1/local.pb.h"
#include "chunkserver/replication/core/wire.h"
#include "cli/backup/backup_format.h"
#include "permissions/acl.h"
#include "permissions/xattr_rules.h"
#include "raft/raft_wire.h"
#include "rpc/chunk_token.h"
#include "rpc/hello.h"
#include "tests/fuzz/seeds.h"

namespace cairn {
namespace {

v1::Hello ClientHello() {
  v1::Hello hello;
  hello.set_cluster_id("5d1f0c");
  hello.set_role(v1::ROLE_CLIENT);
  hello.set_wanted_server(2);
  return WithVersions(hello);
}

std::string SeedFrame(FrameKind kind, const std::string& body, const std::string& payload) {
  FrameHeader header;
  header.kind = kind;
  header.request_id = 7;
  header.body_bytes = static_cast<uint32_t>(body.size());
  header.payload_bytes = static_cast<uint32_t>(payload.size());
  const auto bytes = EncodeFrameHeader(header);
  return std::string(reinterpret_cast<const char*>(bytes.data()), bytes.size()) + body + payload;
}

std::vector<std::string> Acls() {
  const Acl plain = {
      {AclEntry::kOwner, 6, ~0u}, {AclEntry::kOwningGroup, 4, ~0u}, {AclEntry::kOther, 0, ~0u}};
  const Acl named = {{AclEntry::kOwner, 7, ~0u},       {AclEntry::kUser, 6, 1001},
                     {AclEntry::kOwningGroup, 4, ~0u}, {AclEntry::kGroup, 5, 100},
                     {AclEntry::kMask, 6, ~0u},        {AclEntry::kOther, 1, ~0u}};
  return {"x" + AclBytes(plain), "y" + AclBytes(named), "xuser.comment",
          "x" + std::string(kCapabilityName)};
}

// Of the last leader's term, about the entries behind `known`.
std::vector<std::string> RaftMessages(Term term, LogIndex known) {
  const raft::Membership members{{{ServerId(1), "m1:7400"}, {ServerId(2), "m2:7400"}}, {}, {}};
  const LogIndex next(known.value + 1);
  raft::Message message;
  message.from = ServerId(2);
  message.to = ServerId(1);
  message.term = term;
  message.incarnation = Incarnation(1);
  std::vector<std::string> bytes = {raft::Encode(members)};
  const auto add = [&](auto body) {
    message.body = std::move(body);
    bytes.push_back(ToProto(message).SerializeAsString());
  };
  const raft::Time sent_at = std::chrono::seconds(1001);
  add(raft::AppendReply{true, next, LogIndex(), Term(), sent_at});
  add(raft::AppendReply{false, LogIndex(), known, Term(), sent_at});
  add(raft::SnapshotReply{next, 4, sent_at});
  add(raft::AppendRequest{known,
                          Term(),
                          known,
                          sent_at,
                          {{term, next, "", EntryKind::kNoop},
                           {term, LogIndex(next.value + 1), bytes[0], EntryKind::kMembership}}});
  add(raft::SnapshotPiece{{next, term, members}, 0, "data", true, sent_at});
  add(raft::VoteRequest{true, false, next, term});
  add(raft::TimeoutNow());
  add(raft::Greeting{1});
  add(raft::GreetingReply{1, 2});
  return bytes;
}

// To a leader and to a follower of three, which wait a while after each message.
std::vector<std::string> RaftTalks() {
  std::string talk;
  for (const std::string& message : RaftMessages(Term(1), LogIndex(0))) {
    talk += static_cast<char>(message.size()) + message + '\0';
  }
  return {'\0' + talk, '\1' + talk};
}

std::vector<std::string> Tokens() {
  v1::TokenClaims claims;
  claims.set_key(1);
  claims.set_session(5);
  claims.set_inode(1001);
  claims.set_rights(kTokenRead | kTokenWrite);
  claims.set_expires(5000);
  return {claims.SerializeAsString(), SealToken(claims, "0123456789abcdef0123456789abcdef")};
}

std::string Heartbeat() {
  v1::HeartbeatResponse answer;
  answer.mutable_time()->set_seconds(1790000000);
  answer.set_last_fence(4);
  v1::Fence& fence = *answer.add_fences();
  fence.set_sequence(4);
  fence.set_session(9);
  fence.mutable_time()->set_seconds(1789999999);
  v1::PlacementGroup& group = *answer.mutable_changes()->add_groups();
  group.set_id(3);
  group.set_epoch(2);
  v1::Member& member = *group.add_members();
  member.set_server(2);
  member.set_incarnation(1);
  member.set_state(v1::MEMBER_ACTIVE);
  v1::TokenKey& key = *answer.add_token_keys();
  key.set_id(1);
  key.set_secret("secret");
  return answer.SerializeAsString();
}

std::vector<std::string> ChunkRequests() {
  v1::ReadChunkRequest read;
  read.mutable_chunk()->set_inode(1001);
  read.mutable_chunk()->set_chunk_size(kMinChunkSize);
  read.set_offset(kBlockSize);
  read.set_length(2 * kBlockSize);
  v1::WriteChunkRequest write;
  *write.mutable_chunk() = read.chunk();
  write.add_crcs(0x98f94189);  // of a block of zeros
  v1::WriteChunkRequest fill;
  *fill.mutable_chunk() = read.chunk();
  fill.set_fill(v1::WriteChunkRequest::FILL_HOLE);
  fill.set_length(kBlockSize);
  v1::InstallBlocksRequest install;
  install.mutable_summary()->set_inode(1001);
  install.set_chunk_size(kMinChunkSize);
  install.add_crcs(0x98f94189);
  install.set_absent_blocks(std::string(4, '\x0f'));
  v1::FetchBlocksRequest fetch;
  fetch.set_inode(1001);
  fetch.set_first_block(5);
  fetch.set_block_count(256);
  v1::InstallBlocksRequest from_source = install;
  from_source.set_source(2);
  v1::InstallChunksRequest batch;
  v1::WholeChunk& whole = *batch.add_chunks();
  whole.mutable_summary()->set_inode(1001);
  whole.mutable_summary()->set_chunk_size(kMinChunkSize);
  whole.add_crcs(0x98f94189);
  const std::string one_block{'\1', '\0'};
  const std::string nothing{'\0', '\0'};
  return {
      '\0' + nothing + read.SerializeAsString(),   '\1' + one_block + write.SerializeAsString(),
      '\1' + nothing + fill.SerializeAsString(),   '\2' + one_block + install.SerializeAsString(),
      '\3' + nothing + fetch.SerializeAsString(),  '\2' + nothing + from_source.SerializeAsString(),
      '\4' + one_block + batch.SerializeAsString()};
}

// Of a chunk whose first and third blocks are zeros that were written.
std::string LocalAnswer() {
  v1::OpenChunkResponse answer;
  answer.set_chunk_size(kMinChunkSize);
  answer.set_present("\x05");
  for (int block = 0; block < 3; ++block) answer.add_crcs(0x98f94189);
  return answer.SerializeAsString();
}

std::string BackupFile() {
  BackupEncoder encoder;
  v1::SnapshotRecord record;
  record.mutable_header()->mutable_state()->set_cluster_id("5d1f0c");
  std::string bytes = encoder.Encode(record);
  for (const char* key : {"p", "q"}) record.mutable_block()->add_rows()->set_key(key);
  bytes += encoder.Encode(record);
  record.set_end(2);
  return bytes + encoder.Encode(record);
}

}  // namespace

Seeds MessageSeeds() {
  const std::string hello = ClientHello().SerializeAsString();
  const Status error(ErrorCode::kWrongCluster, "the peer belongs to cluster a, this side to b");
  const std::string detail = MakeDetail(error).SerializeAsString();
  const std::string stream = SeedFrame(FrameKind::kHello, hello, "") +
                             SeedFrame(FrameKind::kRequest, "body", std::string(300, 'p')) +
                             SeedFrame(FrameKind::kGoodbye, detail, "");
  return {{"frame", {'\xff' + stream, '\x06' + stream}},
          {"hello", {'\0' + hello, '\x30' + detail}},
          {"acl", Acls()},
          {"backup", {BackupFile()}},
          {"local_answer", {LocalAnswer()}},
          {"raft_core", RaftTalks()},
          {"raft_message", RaftMessages(Term(3), LogIndex(7))},
          {"token", Tokens()},
          {"heartbeat", {Heartbeat()}},
          {"chunk_request", ChunkRequests()}};
}

}  // namespace cairn
