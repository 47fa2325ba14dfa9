// A service with a tree, two mounts that listen, and disks that follow the eras when they are told.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cairn/v1/files.pb.h"
#include "metaserver/leader/snapshots/snapshots.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "rpc/chunk_token.h"
#include "tests/common/require.h"
#include "tests/metaserver/api/metadata/delegation_test.h"

namespace cairn::testing {

class FakeEras final : public Eras {
 public:
  uint64_t Reached(Stage) override { return reached; }
  void Await(Stage stage, uint64_t era, Deadline,
             std::function<void(const Status&)> done) override {
    if (are_late) return waiters.push_back(std::move(done));
    if (stage != Stage::kPassed) reached = era;
    done(OkStatus());
  }
  bool LostPowerSince(uint64_t) override { return have_lost_power; }
  void CatchUp() {
    are_late = false;
    for (const auto& done : std::exchange(waiters, {})) done(OkStatus());
  }

  uint64_t reached = 0;
  bool are_late = false;
  bool have_lost_power = false;
  std::vector<std::function<void(const Status&)>> waiters;
};

class SnapshotServiceTest : public DelegationServiceTest {
 protected:
  using Call = std::shared_ptr<RecordedCall>;

  SnapshotServiceTest() {
    tokens_->RotateIfDue();
    service_->snapshots().SetEras(&eras_);
    tree_ = MakeDirectory("tree");
    other_ = OpenWithLeases("other");
    Pass({});
  }
  ~SnapshotServiceTest() override { DropWaiters(); }

  v1::Outcome Apply(const v1::Command& command) {
    v1::Outcome outcome = *state_->ProposeAndWait(command);
    CAIRN_REQUIRE(outcome.code() == 0);
    return outcome;
  }
  uint64_t MakeDirectory(const std::string& name, uint64_t parent = 1, uint32_t uid = 0) {
    v1::Command command;
    command.mutable_make_directory()->set_parent(parent);
    command.mutable_make_directory()->set_name(name);
    command.mutable_make_directory()->set_mode(0777);
    command.mutable_make_directory()->mutable_caller()->set_uid(uid);
    return Apply(command).inode();
  }
  Call SendCreate(const std::string& name, uint64_t parent, uint64_t session) {
    v1::CreateRequest request = CreateOf(name, session);
    request.set_parent(parent);
    return Send(v1::METADATA_CREATE, request);
  }
  // The first mount goes on writing the file, which has a chunk.
  v1::EntryResponse Write(const std::string& name, uint64_t size = 8192) {
    v1::EntryResponse file = *SendCreate(name, tree_, mount_)->Answer<v1::EntryResponse>();
    Commit(file.attributes().inode(), mount_, size);
    return file;
  }
  Call SendExtend(const v1::EntryResponse& file, bool flushes = false) {
    v1::ExtendRequest request;
    *request.mutable_id() = NextId(mount_);
    request.set_inode(file.attributes().inode());
    request.set_token(file.token());
    if (flushes) request.mutable_chunks()->set_count(1);
    return Send(v1::METADATA_EXTEND, request);
  }
  Result<v1::EntryResponse> Find(uint64_t parent, const std::string& name, uint64_t session = 0) {
    v1::LookupRequest request;
    request.set_parent(parent);
    request.set_name(name);
    request.set_session(session);
    return Ask<v1::EntryResponse>(v1::METADATA_LOOKUP, request);
  }
  uint64_t TopOf(const std::string& name) {
    return RootOf(*LoadShownSnapshot(*state_->View(), InodeId(tree_), name)).value;
  }
  static v1::TokenClaims ClaimsIn(const std::string& token) {
    const auto parsed = UncheckedToken::Parse(token);
    return parsed ? parsed->claims() : v1::TokenClaims();
  }
  uint64_t Era() { return LoadState(*state_->View())->books().era(); }

  Call SendTake(const std::string& name, uint32_t uid = 0, uint64_t nonce = 0) {
    v1::CreateSnapshotRequest request;
    request.set_inode(tree_);
    request.set_name(name);
    request.set_nonce(nonce);
    request.mutable_caller()->set_uid(uid);
    return Send(v1::FILES_CREATE_SNAPSHOT, request);
  }
  // The mounts that are not silent answer all recalls meanwhile.
  template <typename Response>
  Result<Response> Await(const Call& call) {
    for (int i = 0; i < 1000 && !call->answered(); ++i) Pass(std::chrono::milliseconds(50), true);
    return call->Answer<Response>();
  }
  Code Take(const std::string& name, uint32_t uid = 0) {
    return CodeOf(Await<v1::SnapshotInfo>(SendTake(name, uid)));
  }
  v1::ListSnapshotsResponse List() {
    v1::ListSnapshotsRequest request;
    request.set_inode(tree_);
    return *Ask<v1::ListSnapshotsResponse>(v1::FILES_LIST_SNAPSHOTS, request);
  }

  // Advances the clock in one step, and lets the leader do what is due.
  void Pass(Duration time, bool answers = false) {
    clock_.Advance(time);
    for (const uint64_t session : {mount_, other_}) {
      if (silent_.contains(session)) continue;
      Listen(session);
      if (answers) AnswerRecalls(session);
    }
    service_->keeper().TendLeases(0);
    service_->snapshots().loop().RunOnce();
  }
  void Listen(uint64_t session) {
    const auto note = [this, session](const v1::ListenResponse& news) {
      for (const v1::Recall& recall : news.recalls()) recalls_[session][recall.number()] = recall;
    };
    notices_->Listen(SessionId(session), std::chrono::seconds(1), {note, [] { return false; }});
  }
  void AnswerRecalls(uint64_t session) {
    for (const auto& [number, recall] : std::exchange(recalls_[session], {})) {
      v1::CommitChangesRequest release;
      *release.mutable_id() = NextId(session);
      release.set_release(true);
      v1::RecallAnswer answer;
      answer.set_number(number);
      recall.delegation() ? void(Submit(release))
                          : void(leases_->TakeAnswer(SessionId(session), answer));
    }
  }
  bool Lives(uint64_t session) {
    return state_->View()->Get(schema::SessionKey(SessionId(session)))->has_value();
  }
  void ChangeLeader() {
    DropWaiters();
    Restart();
    service_->snapshots().SetEras(&eras_);
    service_->snapshots().NoteLeadership(Term(1));
    tasks_->RunNow("snapshot-resume");
    recalls_.clear();
    OpenWithLeases("mount");
    OpenWithLeases("other");
  }
  void DropWaiters() { eras_.waiters.clear(); }

  FakeEras eras_;
  uint64_t tree_ = 0;
  uint64_t other_ = 0;
  std::set<uint64_t> silent_;
  std::map<uint64_t, std::map<uint64_t, v1::Recall>> recalls_;
};

}  // namespace cairn::testing
