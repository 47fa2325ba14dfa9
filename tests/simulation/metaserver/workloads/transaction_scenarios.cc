// Clients that swap files, and transactions beside a mount that caches and writes.
#include <algorithm>
#include <map>
#include <set>

#include "tests/simulation/metaserver/workloads/workload.h"

namespace cairn::testing {
namespace {

constexpr int kAccounts = 10;
constexpr int kFirstBalance = 100;

struct Swaps {
  // Each try also makes a file of its own, which shows afterwards whether it has run.
  void AddOne(Client& client) {
    const int known = acknowledged.empty() ? 0 : *acknowledged.rbegin();
    const std::optional<v1::StepResult> read = client.Run({Get("counter")});
    if (!read) return;
    const int value = std::stoi(read->data());
    world.Expect(value >= known, "a read has missed an acknowledged swap");
    const std::string mark = fmt::format("marks/{}", ++tries);
    const auto swap = client.Transact({Put("counter", std::to_string(value + 1)), Put(mark)},
                                      {IfTag("counter", read->tag())});
    world.Expect(swap || swap.error().code() == ErrorCode::kUnknownSession, "a swap has an error");
    world.Count(!swap ? "unknown swaps" : swap->has_succeeded() ? "swaps" : "failed swaps");
    if (!swap) return;
    answers[mark] = swap->has_succeeded();
    world.Expect(!swap->has_succeeded() || acknowledged.insert(value + 1).second, "two have won");
  }

  void Transfer(Client& client) {
    Steps gets;
    for (int i = 0; i < kAccounts; ++i) gets.push_back(Get(std::to_string(i)));
    const Result<v1::TransactResponse> all = client.Transact(gets);
    if (!all) return;
    int sum = 0;
    for (const v1::StepResult& account : all->results()) sum += std::stoi(account.data());
    world.Expect(sum == kAccounts * kFirstBalance, "the transfers have changed the sum");
    Steps puts;
    Conditions tags;
    int account = world.random().Between(0, kAccounts - 1);
    for (const int change : {-7, 7}) {
      account = (account + world.random().Between(1, kAccounts - 1)) % kAccounts;
      const v1::StepResult& read = all->results(account);
      puts.push_back(Put(std::to_string(account), std::to_string(std::stoi(read.data()) + change)));
      tags.push_back(IfTag(std::to_string(account), read.tag()));
    }
    if (client.Run(puts, tags)) world.Count("transfers");
  }

  World& world;
  int tries = 0;
  std::set<int> acknowledged{};
  std::map<std::string, bool> answers{};
};

// It keeps the attributes of a directory under its lease, and overwrites bytes of a file.
class CachingMount {
 public:
  CachingMount(World& world, int& bytes) : world_(world), bytes_(bytes) {}

  void Live() {
    Client client(world_, /*takes_leases=*/true);
    for (; world_.IsFaulty(); world_.Rest(300ms)) {
      if (!Listen(client)) continue;
      if (!version_) Cache(client);
      Write(client);
    }
  }
  void CheckCache() {
    if (!version_ || world_.Now() >= lease_ends_ || !world_.Lives(session_)) return;
    world_.Expect(world_.RecordAt("cached").attributes().version() == *version_,
                  "rule T1: a directory has changed under a lease");
  }

 private:
  // Returns true if the mount owes no answer.
  bool Listen(Client& client) {
    const BootTime sent = world_.Now();
    listen_.set_session(client.session());
    const auto news = client.Call<v1::ListenResponse>(v1::METADATA_LISTEN, listen_);
    listen_.Clear();
    if (std::exchange(session_, client.session()) != client.session()) {
      version_.reset();
      may_write_ = is_dirty_ = false;
    }
    if (!news) return false;
    if (std::exchange(term_, news->term()) != news->term()) {
      version_.reset();
      client.Open();
    }
    // A lease that is recalled may have passed on already, so it ends before the others go on.
    const uint64_t cached = world_.InodeAt("cached");
    if (std::ranges::count(news->recalls(), cached, &v1::Recall::inode) > 0) version_.reset();
    lease_ends_ = sent + timing::kMountLease;
    for (const v1::Recall& recall : news->recalls()) {
      if (recall.inode() != cached) {
        may_write_ = false;
        if (std::exchange(is_dirty_, false)) client.Commit(recall.inode(), /*last=*/false);
      }
      listen_.add_answers()->set_number(recall.number());
    }
    return listen_.answers().empty() && session_ == client.session();
  }

  void Cache(Client& client) {
    v1::GetAttributesRequest request;
    request.set_inode(world_.InodeAt("cached"));
    request.set_session(session_);
    const auto entry = client.Call(v1::METADATA_GET_ATTRIBUTES, request);
    if (!entry || entry->lease() == v1::LEASE_NONE) return;
    version_ = entry->attributes().version();
    world_.Count("leases");
  }

  // Chunkservers take the bytes until the session is shut out.
  void Write(Client& client) {
    if (may_write_ && world_.Lives(session_)) {
      ++bytes_;
      is_dirty_ = true;
      world_.Count("writes");
    } else if (world_.random().Chance(300)) {
      v1::ExtendRequest request;
      *request.mutable_id() = client.NextId();
      request.set_inode(world_.InodeAt("big"));
      const auto entry = client.Call(v1::METADATA_EXTEND, request);
      may_write_ = entry && entry->lease() == v1::LEASE_WRITE;
    }
  }

  World& world_;
  int& bytes_;
  v1::ListenRequest listen_;
  uint64_t session_ = 0;
  uint64_t term_ = 0;
  BootTime lease_ends_;
  std::optional<uint64_t> version_;
  bool may_write_ = false;
  bool is_dirty_ = false;
};

// Another session has the file open for writing all the time, so no end of a session cuts it.
void ReadBetweenTags(World& world, const int& bytes) {
  Client client(world);
  v1::ExtendRequest request;
  request.set_inode(world.InodeAt("big"));
  world.spared_session = client.session();
  *request.mutable_id() = client.NextId();
  if (!client.Call(v1::METADATA_EXTEND, request)) return;
  std::map<std::string, int> bytes_by_tag;
  for (; world.IsFaulty(); world.Rest(4s)) {
    const std::optional<v1::StepResult> before = client.Run({Get("big")});
    const int read = bytes;
    const std::optional<v1::StepResult> after = client.Run({Get("big")});
    if (!before || !after || before->tag() != after->tag()) continue;
    world.Count("tags");
    world.Expect(bytes_by_tag.try_emplace(after->tag(), read).first->second == read,
                 "rule T2: one tag stands for different bytes");
  }
}

}  // namespace

void RunSwaps(World& world) {
  Workload workload(world);
  workload.Prepare({Put("counter", "0"), Mkdir("marks")});
  for (int i = 0; i < kAccounts; ++i) {
    workload.Prepare({Put(std::to_string(i), std::to_string(kFirstBalance))});
  }
  Swaps swaps{world};
  for (int i = 0; i < 6; ++i) {
    workload.Spawn([&, i] {
      Client client(world);
      for (; world.IsFaulty(); world.Rest(1s)) {
        i < 4 ? swaps.AddOne(client) : swaps.Transfer(client);
      }
    });
  }
  workload.Join();
  for (const auto& [mark, has_succeeded] : swaps.answers) {
    world.Expect((world.InodeAt(mark) != 0) == has_succeeded, "rule T3: an answer was wrong");
  }
  world.Expect(world.RecordAt("counter").file().inline_data() ==
                   std::to_string(world.NamesIn("marks").size()),
               "the counter is not the number of swaps that have run");
}

void RunMounts(World& world) {
  Workload workload(world);
  workload.Prepare({Mkdir("cached"), Mkdir("flags"), Put("big")});
  int bytes = 0;
  CachingMount mount(world, bytes);
  workload.Spawn([&] { mount.Live(); });
  workload.Always([&] { mount.CheckCache(); });
  workload.Spawn([&] { ReadBetweenTags(world, bytes); });
  workload.Spawn([&] {
    Client client(world);
    for (; world.IsFaulty(); world.Rest(1s)) client.Run({Put("flags/go")});
  });
  workload.Spawn([&] {
    Client client(world);
    for (; world.IsFaulty(); world.Rest(500ms)) {
      client.Run({Remove("flags/go"), Put("cached/x")}, {If(v1::Condition::EXISTS, "flags/go")});
    }
  });
  workload.Join();
}

}  // namespace cairn::testing
