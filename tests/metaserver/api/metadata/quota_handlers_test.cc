// The leader and the accounts of mounts, with requests that are late, lost and repeated.
#include <deque>
#include <functional>
#include <random>
#include <vector>

#include "cairn/v1/files.pb.h"
#include "client/metadata/allowances.h"
#include "metaserver/machine/quotas/standing.h"
#include "tests/metaserver/api/metadata/delegation_test.h"
#include "tests/metaserver/seed.h"

namespace cairn::testing {
namespace {

class QuotaHandlersTest : public DelegationServiceTest {
 protected:
  void SetLimit(QuotaId quota, Room hard) {
    v1::Command command;
    command.mutable_set_quota()->set_quota(quota.value);
    command.mutable_set_quota()->mutable_change()->set_bytes(hard.bytes);
    command.mutable_set_quota()->mutable_change()->set_inodes(hard.inodes);
    service_->proposer().Propose(command, [](const auto& outcome) { ASSERT_TRUE(outcome); });
  }
  Result<v1::AllowancesResponse> Take(uint64_t session, QuotaId quota, Room room) {
    v1::TakeAllowancesRequest request;
    request.set_session(session);
    request.set_inode(kRootInode.value);
    request.add_allowances()->set_quota(quota.value);
    *request.mutable_allowances(0)->mutable_granted() = room.ToAmount();
    return Ask<v1::AllowancesResponse>(v1::METADATA_TAKE_ALLOWANCES, request);
  }
  std::shared_ptr<RecordedCall> Listen(uint64_t session, uint32_t wait_ms) {
    v1::ListenRequest request;
    request.set_session(session);
    request.set_wait_ms(wait_ms);
    return Send(v1::METADATA_LISTEN, request);
  }
  v1::ListenResponse News(uint64_t session) {
    return *Listen(session, 0)->Answer<v1::ListenResponse>();
  }
  Standing RootStanding() { return *LoadStanding(*state_->View(), kRoot).value(); }

  static constexpr QuotaId kRoot = QuotaId::OfDirectory(kRootInode);
};

TEST_F(QuotaHandlersTest, MountsHearOfAQuotaAtOnceAndAnOlderOneLosesItsDelegation) {
  const uint64_t older = OpenWithLeases("older", kConfinementRules);
  ASSERT_TRUE(News(older).may_delegate());
  const auto waiting = Listen(mount_, 5000);
  SetLimit(kRoot, {.inodes = 100});
  EXPECT_EQ(waiting->Answer<v1::ListenResponse>()->quotas().count(), 1u);
  EXPECT_EQ(notices_->CountUnaware(), 2u);
  EXPECT_TRUE(News(mount_).may_delegate());
  EXPECT_FALSE(News(older).may_delegate());
  (void)News(older);
  EXPECT_EQ(notices_->CountUnaware(), 0u);
}

TEST_F(QuotaHandlersTest, ARefusalTakesNoEntryAndAllowancesOutlastTheLeader) {
  SetLimit(kRoot, {.inodes = 11});
  ASSERT_EQ(Take(mount_, kRoot, {.inodes = 10})->allowances(0).granted().inodes(), 10u);
  Restart();
  const uint64_t other = OpenWithLeases("other");
  (void)News(mount_);
  const size_t entries = entries_.size();
  EXPECT_EQ(CodeOf(Take(other, kRoot, {.inodes = 11})), Code::kQuotaExceeded);
  EXPECT_EQ(CodeOf(Take(other, kRoot, {.inodes = 1})), Code::kBusy);
  EXPECT_EQ(entries_.size(), entries);
  EXPECT_THAT(News(mount_).recalled_allowances(), ::testing::ElementsAre(kRoot.value));
}

TEST_F(QuotaHandlersTest, AnOrdinaryUserHoldsNothingOfAQuotaThatItCouldNotFill) {
  for (const uint32_t uid : {7, 8}) SetLimit(QuotaId::OfUser(uid), {.inodes = 5});
  SetLimit(QuotaId::OfGroup(8), {.inodes = 5});
  peer_.kind = PeerIdentity::Kind::kUnixSocket;
  peer_.uid = peer_.gid = 7;
  const uint64_t own = OpenWithLeases("own");
  EXPECT_EQ(CodeOf(Take(own, QuotaId::OfUser(7), {.inodes = 1})), Code::kWouldBlock);
  v1::Command chmod;
  chmod.mutable_set_attributes()->set_inode(kRootInode.value);
  chmod.mutable_set_attributes()->set_mode(0777);
  ASSERT_EQ(state_->ProposeAndWait(chmod)->code(), 0u);
  EXPECT_EQ(Take(own, QuotaId::OfUser(8), {.inodes = 1})->allowances_size(), 0);
  EXPECT_EQ(Take(own, QuotaId::OfGroup(8), {.inodes = 1})->allowances_size(), 0);
  EXPECT_EQ(Take(own, QuotaId::OfUser(7), {.inodes = 1})->allowances_size(), 1);
  EXPECT_EQ(CodeOf(Take(mount_, QuotaId::OfUser(7), {.inodes = 1})), Code::kUnknownSession);
  v1::ReturnAllowancesRequest probe;
  probe.set_session(own);
  probe.add_allowances()->set_quota(QuotaId::OfUser(8).value);
  EXPECT_EQ(Ask<v1::AllowancesResponse>(v1::METADATA_RETURN_ALLOWANCES, probe)->allowances_size(),
            0);
  v1::GetQuotasRequest show;
  show.set_inode(kRootInode.value);
  show.mutable_caller()->set_uid(7);
  show.mutable_caller()->set_gid(7);
  EXPECT_EQ(Ask<v1::GetQuotasResponse>(v1::FILES_GET_QUOTAS, show)->quotas_size(), 1);
  show.mutable_owner()->set_kind(v1::QuotaSubject::USER);
  show.mutable_owner()->set_id(8);
  EXPECT_EQ(CodeOf(Ask<v1::GetQuotasResponse>(v1::FILES_GET_QUOTAS, show)), Code::kPermission);
}

TEST_F(QuotaHandlersTest, AnOlderMountWritesThroughNearTheLimitAndIsStoppedAtIt) {
  const uint64_t older = OpenWithLeases("older", kBasicRules);
  SetLimit(kRoot, {.bytes = 8192});
  (void)News(older);
  const uint64_t inode = Create("f", older).attributes().inode();
  EXPECT_TRUE(News(older).near_full());
  EXPECT_FALSE(News(mount_).near_full());
  Commit(inode, older, 20'000);
  EXPECT_GT(RootStanding().used.bytes, 8192u);
  const v1::ListenResponse news = News(older);
  ASSERT_EQ(news.recalls_size(), 1);
  EXPECT_EQ(news.recalls(0).keep(), v1::LEASE_READ);
  v1::ExtendRequest extend;
  *extend.mutable_id() = NextId(older);
  extend.set_inode(inode);
  EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_EXTEND, extend)), Code::kNoSpace);
  EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_CREATE, CreateOf("g", older))),
            Code::kNoSpace);
  extend.mutable_chunks()->set_first(5);
  extend.mutable_chunks()->set_count(1);
  EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_EXTEND, extend)), Code::kOk);
}

// Each spent inode becomes a directory some time later, by a batch that no quota can refuse.
class AllowanceRaceTest : public QuotaHandlersTest {
 protected:
  struct Spender {
    Spender(const Clock& clock, uint64_t id) : session(id), accounts(clock) {
      accounts.BeginSession(session);
    }
    SessionId session;
    client::Allowances accounts;
    std::vector<client::Charge> uncommitted;
    bool is_refused = false;
  };

  void Later(std::function<void()> message) { in_flight_.push_back(std::move(message)); }
  void DeliverOne() {
    if (in_flight_.empty()) return;
    std::swap(in_flight_[random_() % in_flight_.size()], in_flight_.back());
    const std::function<void()> message = in_flight_.back();
    const uint64_t fate = random_() % 10;
    if (fate != 0) in_flight_.pop_back();  // Otherwise it comes again.
    if (fate != 1) message();
  }
  void Spend(Spender& mount) {
    const client::QuotaNeed need{mount.session, kRootInode, kRootInode, 0, 0, {.inodes = 1}};
    if (auto charge = mount.accounts.TrySpend(need, {kRoot})) {
      return mount.uncommitted.push_back(*std::move(charge));
    }
    Later([=, this, &mount, request = mount.accounts.RequestFor(need, {kRoot})] {
      const auto reply = Ask<v1::AllowancesResponse>(v1::METADATA_TAKE_ALLOWANCES, request);
      mount.is_refused = CodeOf(reply) == Code::kQuotaExceeded;
      if (!reply) return;
      Later([=, &mount] {
        client::QuotaIds quotas{kRoot};
        auto charge =
            mount.accounts.OnGrant(mount.accounts.Ticket(), {}, request, *reply, need, quotas);
        if (charge) mount.uncommitted.push_back(*std::move(charge));
      });
    });
  }
  void Recall(Spender& mount) {
    (void)mount.accounts.OnRecall(kRoot);
    Later([this, &mount, request = mount.accounts.TakeReturns()] {
      const auto reply = Ask<v1::AllowancesResponse>(v1::METADATA_RETURN_ALLOWANCES, request);
      Later([&mount, reply] { mount.accounts.OnReturned(mount.session, reply.value()); });
    });
  }
  void CommitOne(Spender& mount) {
    if (mount.uncommitted.empty()) return;
    v1::Command command;
    command.mutable_reserve_inodes()->set_count(1);
    const uint64_t inode = state_->ProposeAndWait(command)->first_inode();
    *command.mutable_commit_changes() = Batch();
    AddMakeDirectory(*command.mutable_commit_changes(), std::to_string(inode), inode);
    ASSERT_EQ(state_->ProposeAndWait(command)->code(), 0u);
    mount.uncommitted.pop_back();
  }

  std::mt19937_64 random_{TestSeed()};
  std::vector<std::function<void()>> in_flight_;
};

TEST_F(AllowanceRaceTest, RuleQ1MountsEndExactlyAtTheLimit) {
  std::deque<Spender> mounts;
  for (const char* name : {"a", "b", "c", "d"}) mounts.emplace_back(clock_, OpenWithLeases(name));
  for (uint64_t limit = 40; limit <= 200; limit += 40) {
    SetLimit(kRoot, {.inodes = limit});
    for (Spender& mount : mounts) mount.is_refused = false;
    for (int step = 0; !std::ranges::all_of(mounts, &Spender::is_refused); ++step) {
      ASSERT_LT(step, 100'000);
      Spender& mount = mounts[random_() % mounts.size()];
      const uint64_t choice = random_() % 16;
      if (choice < 3) Spend(mount);
      if (choice == 3) Recall(mount);
      if (choice == 4 || choice == 5) CommitOne(mount);
      if (choice > 5) DeliverOne();
      uint64_t accepted = RootStanding().used.inodes;
      for (const Spender& each : mounts) accepted += each.uncommitted.size();
      ASSERT_LE(accepted, limit);
    }
    EXPECT_EQ(RootStanding().used.inodes, limit);
    Restart();
  }
}

}  // namespace
}  // namespace cairn::testing
