// A group of metaservers in memory, spoken to in transactions.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cairn/v1/files.pb.h"
#include "namespace/mount_rules.h"
#include "namespace/rows/find_inode.h"
#include "tests/metaserver/machine/apply/walk.h"
#include "tests/support/memory_group.h"
#include "tests/support/transaction_words.h"

namespace cairn::testing {

using ::testing::HasSubstr;
using namespace std::chrono_literals;
using CallPtr = std::shared_ptr<RecordedCall>;

class TransactionTest : public ::testing::Test {
 protected:
  explicit TransactionTest(uint32_t version = kMaxClusterVersion)
      : group_(std::make_unique<MemoryGroup>(version)), session_(OpenSession("own")) {}

  // The follower applies the log in other batches than the leader, and must get the same rows.
  void TearDown() override {
    group_->CatchUp();
    const v1::StateRecord state = *LoadState(*group_->View());
    EXPECT_EQ(LoadState(*group_->follower().state->View())->state_hash(), state.state_hash());
    EXPECT_EQ(state.has_books() ? BooksWalk::FindFault(*group_->View()) : "", "");
  }

  // What it proposes is not committed yet.
  CallPtr Begin(v1::Method method, const google::protobuf::MessageLite& request) {
    auto call = std::make_shared<RecordedCall>(request.SerializeAsString(), peer_);
    (asks_follower_ ? group_->follower() : group_->leader()).gate.Dispatch(method, call);
    return call;
  }
  CallPtr Send(v1::Method method, const google::protobuf::MessageLite& request) {
    CallPtr call = Begin(method, request);
    group_->CommitAll();
    return call;
  }
  template <typename Response>
  Result<Response> Ask(v1::Method method, const google::protobuf::MessageLite& request) {
    return Send(method, request)->Answer<Response>();
  }
  template <typename Response>
  static Code CodeOf(const Result<Response>& result) {
    return result ? Code::kOk : result.error().code();
  }
  Code CodeOf(v1::Method method, const google::protobuf::MessageLite& request) {
    return CodeOf(Ask<v1::CloseResponse>(method, request));  // Any reply parses as this one.
  }
  static Result<v1::TransactResponse> AnswerTo(const CallPtr& call) {
    return call->Answer<v1::TransactResponse>();
  }
  void Commit(const v1::Command& command) {
    group_->Propose(command);
    group_->CommitAll();
  }

  uint64_t OpenSession(const std::string& client, bool leases = false) {
    v1::OpenSessionRequest request;
    request.set_client_id(client);
    request.set_leases(leases);
    request.set_known_rules(kKnownRules);
    return living_.emplace_back(
        Ask<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, request).value().session());
  }
  v1::RequestId NextId(uint64_t session) {
    v1::RequestId id;
    id.set_session(session);
    id.set_sequence(++sequence_);
    id.set_lowest_unanswered(sequence_ > 16 ? sequence_ - 16 : 0);
    return id;
  }
  void Evict(uint64_t session) {
    group_->leader().service.keeper().ShutOut(SessionId(session), [](const Status&) {});
    group_->CommitAll();
  }
  // Time passes, and the sessions are renewed.
  void RunFor(Duration time) {
    for (; time > 0s; time -= 500ms) {
      group_->clock().Advance(500ms);
      for (const uint64_t id : living_)
        group_->leader().sessions.Touch(SessionId(id), std::nullopt);
      for (int i = 0; i < 3; ++i) {
        group_->Tend();
        group_->CommitAll();
      }
    }
  }
  void ChangeLeader() {
    group_->Depose();
    group_->Elect();
    for (const uint64_t id : living_) group_->leader().sessions.Reclaim(SessionId(id), {});
    group_->Tend();
  }

  v1::TransactRequest RequestOf(const Steps& steps, const Conditions& conditions = {}) {
    v1::TransactRequest request = TransactionOf(steps, conditions);
    *request.mutable_id() = NextId(session_);
    request.mutable_caller()->set_uid(uid_);
    request.mutable_caller()->set_gid(uid_);
    request.set_owner(owner_);
    return request;
  }
  Result<v1::TransactResponse> Transact(const v1::TransactRequest& request) {
    return Ask<v1::TransactResponse>(v1::FILES_TRANSACT, request);
  }
  Code Try(const Steps& steps) { return CodeOf(Transact(RequestOf(steps))); }
  bool Holds(const v1::Condition& condition, const Steps& steps = {}) {
    return Transact(RequestOf(steps, {condition})).value().has_succeeded();
  }
  // The steps must succeed. It returns the result of the last.
  v1::StepResult Run(const Steps& steps) {
    const Result<v1::TransactResponse> response = Transact(RequestOf(steps));
    if (response) return *response->results().rbegin();
    ADD_FAILURE() << response.error().ToString();
    return {};
  }
  std::string Read(const std::string& path) { return Run({Get(path)}).data(); }
  // These look at the rows, and recall nothing.
  uint64_t InodeAt(const std::string& path) {
    return FindInode(*group_->View(), InodeId(), "/" + path).value_or(InodeId()).value;
  }
  bool Exists(const std::string& path) { return InodeAt(path) != 0; }
  size_t CountEntries() const { return group_->commit_times().size(); }

  // These three write as a mount does.
  uint64_t Create(const std::string& directory, const std::string& name, uint64_t session) {
    v1::CreateRequest request;
    *request.mutable_id() = NextId(session);
    request.set_parent(InodeAt(directory));
    request.set_name(name);
    request.set_mode(0644);
    request.set_flags(O_WRONLY);
    return Ask<v1::EntryResponse>(v1::METADATA_CREATE, request).value().attributes().inode();
  }
  Code BeginWriting(uint64_t inode, uint64_t session) {
    v1::ExtendRequest request;
    *request.mutable_id() = NextId(session);
    request.set_inode(inode);
    return CodeOf(v1::METADATA_EXTEND, request);
  }
  Code CommitWrite(uint64_t inode, uint64_t session, bool last, bool keeps_open = false) {
    v1::CommitWriteRequest request;
    *request.mutable_id() = NextId(session);
    request.set_inode(inode);
    request.mutable_modify_time()->set_seconds(1);
    request.set_last(last);
    request.set_keeps_open(keeps_open);
    return CodeOf(v1::METADATA_COMMIT_WRITE, request);
  }
  Result<v1::LockResponse> Flock(const std::string& path, v1::LockType type, uint64_t owner = 77) {
    v1::LockRequest request;
    *request.mutable_id() = NextId(session_);
    request.set_inode(InodeAt(path));
    request.set_flock(true);
    request.set_type(type);
    request.set_owner(owner);
    return Ask<v1::LockResponse>(v1::METADATA_LOCK, request);
  }
  // The mount answers all recalls. It returns how many there were.
  int AnswerRecalls(uint64_t mount) {
    v1::ListenRequest request;
    request.set_session(mount);
    const auto news = Ask<v1::ListenResponse>(v1::METADATA_LISTEN, request).value();
    for (const v1::Recall& recall : news.recalls()) {
      request.add_answers()->set_number(recall.number());
    }
    Send(v1::METADATA_LISTEN, request);
    return news.recalls_size();
  }
  v1::CommitChangesResponse Acquire(const std::string& directory, uint64_t mount) {
    v1::CommitChangesRequest request;
    *request.mutable_id() = NextId(mount);
    request.mutable_acquire()->set_directory(InodeAt(directory));
    request.mutable_acquire()->set_max_names(100);
    request.mutable_acquire()->set_max_file_bytes(1u << 20);
    request.set_reserve_inodes(10);
    return Ask<v1::CommitChangesResponse>(v1::METADATA_COMMIT_CHANGES, request).value();
  }
  // The mount commits a directory that it has made under its delegation, and returns that.
  Code ReturnWith(const std::string& parent, const std::string& name, uint64_t id, uint64_t mount) {
    v1::Command command;
    command.set_new_inode(id);
    command.mutable_make_directory()->set_parent(InodeAt(parent));
    command.mutable_make_directory()->set_name(name);
    v1::CommitChangesRequest request;
    *request.mutable_id() = NextId(mount);
    request.add_changes()->set_command(command.SerializeAsString());
    request.set_release(true);
    return CodeOf(v1::METADATA_COMMIT_CHANGES, request);
  }

  std::unique_ptr<MemoryGroup> group_;
  PeerIdentity peer_;
  bool asks_follower_ = false;
  uint32_t uid_ = 0;
  uint64_t owner_ = 1;
  uint64_t sequence_ = 0;
  std::vector<uint64_t> living_;
  uint64_t session_;
};

}  // namespace cairn::testing
