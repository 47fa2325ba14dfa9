// Files that expire, and a queue with workers that fail, hang and are shut out.
#include <map>
#include <set>

#include "metaserver/machine/transactions/lives.h"
#include "tests/simulation/metaserver/workloads/workload.h"

namespace cairn::testing {
namespace {

constexpr uint32_t kSecondsToLive = 3;
constexpr uint32_t kAttempts = 3;
constexpr int kJobsPerProducer = 15;

// A client that renews a file at the last moment, or too late.
struct Renewer {
  void Live() {
    Client client(world);
    for (bool exists = false; world.IsFaulty(); world.Rest(600ms)) {
      const BootTime sent = world.Now();
      exists = client.Run({Do(exists ? v1::Step::KEEP : v1::Step::PUT, path, kSecondsToLive)})
                   .has_value();
      if (!exists) continue;
      world.Count("renewals");
      promised = sent + (1s * kSecondsToLive - 1ms);
      Check();
      world.Sleep(1s * kSecondsToLive - 500ms);
    }
  }

  void Check() {
    const uint64_t inode_before = std::exchange(inode, world.InodeAt(path));
    const auto life = FindLife(*world.View(), InodeId(inode));
    world.Expect(life || world.Now() >= promised, "rule T4: a file has gone before its time");
    const uint64_t due_before = std::exchange(due_ms, life ? life->due_ms() : 0);
    if (due_before != 0 && !life) {
      world.Count("expiries");
      world.Expect(world.removal_terms.at(inode_before) <= term ||
                       world.Now() - deposed >= timing::kSessionLife,
                   "rule T4: a file has gone that nobody could renew");
    }
    if (due_ms != due_before) term = world.term();
    if (term == world.term()) deposed = world.Now();
  }

  World& world;
  std::string path;
  BootTime promised{};
  uint64_t inode = 0;
  uint64_t due_ms = 0;
  Term term{};         // The time to live was set in this term,
  BootTime deposed{};  // which has not ended before this time.
};

void RegisterAgainAndAgain(World& world) {
  Client client(world);
  for (; world.IsFaulty(); world.Rest(1s)) {
    const uint64_t session = client.session();
    const std::optional<v1::StepResult> file = client.Run({Ephemeral("lives/leader")});
    if (!file) continue;
    world.Count("registrations");
    world.Rest(5s);
    world.Expect(world.InodeAt("lives/leader") == file->inode() || !world.Lives(session),
                 "rule T4: an ephemeral file has gone while its lock was held");
    client.Run({Release(file->inode())});
  }
}

// A clock that has stepped back holds timers up, so this one goes ahead of them all.
void AwaitEmpty(World& world, const std::string& directory, const int& busy) {
  while (world.IsFaulty() || (busy > 0 && world.IsSound())) world.Sleep(1s);
  while (world.IsSound() && !world.NamesIn(directory).empty()) {
    if (world.steps_clock) world.StepWallClock(24h);
    world.Sleep(world.steps_clock ? timing::kSessionLife + 20s : 1s);
  }
}

struct Farm {
  struct Job {
    std::set<uint64_t> tokens;
    uint64_t acknowledged = 0;
  };

  // Every other job is written as through a mount. Those that end in 3 can never be done.
  void Produce(int first) {
    Client client(world);
    for (int i = first; i < first + kJobsPerProducer && world.IsSound(); ++i) {
      world.Rest(6s);
      const std::string name = std::to_string(i);
      if (i % 2 == 0) {
        if (client.Run({Put("q/" + name, name)})) jobs.try_emplace(name);
      } else if (const uint64_t inode = client.Create("q", name); inode != 0) {
        jobs.try_emplace(name);
        world.Rest(1s);
        client.Commit(inode, /*last=*/true, name);
      }
    }
    --producers;
  }

  void Work() {
    Client client(world);
    while (world.IsSound() && (producers > 0 || !world.NamesIn("q").empty())) {
      v1::GetQueueRequest wait;
      wait.set_path("/q");
      wait.set_wait_ms(1000);
      const auto queue = client.Call<v1::QueueStatus>(v1::FILES_GET_QUEUE, wait);
      if (!queue || queue->ready() == 0) continue;
      const uint64_t known = highest_token;
      const std::optional<v1::StepResult> job = client.Run({Do(v1::Step::TAKE, "q", 2)});
      if (!job || job->inode() == 0) continue;
      world.Expect(job->token() > known, "rule T6: a token has not risen");
      highest_token = std::max(highest_token, job->token());
      WorkOn(client, *job);
    }
  }

  void WorkOn(Client& client, const v1::StepResult& taken) {
    Job& job = jobs[taken.name()];
    job.tokens.insert(taken.token());
    world.Expect(taken.data() == taken.name(), "rule T5: a half-written job was taken");
    world.Expect(job.tokens.size() <= kAttempts, "rule T5: a job has had too many attempts");
    world.Rest(world.random().Chance(300) ? 6s : 1s);
    const std::string path = "q/" + taken.name();
    const Steps done = {Remove(path), Put(fmt::format("out/{}-{}", taken.name(), taken.token())),
                        Release(taken.inode())};
    if (!path.ends_with('3') && client.Run(done, {IfLocked(path, taken.token())})) {
      job.acknowledged = taken.token();
    } else {
      world.Count("failed attempts");
      client.Run({Release(taken.inode())});
    }
  }

  void CheckResults() {
    std::multiset<std::string> ends;
    for (const std::string& name : world.NamesIn("out")) {
      world.Count("results");
      ends.insert(name.substr(0, name.find('-')));
    }
    for (const std::string& name : world.NamesIn("q/.dead")) {
      world.Count("dead letters");
      ends.insert(name);
    }
    for (const auto& [name, job] : jobs) {
      world.Expect(ends.count(name) == 1, "rule T5: a job has no result, or several");
      world.Expect(job.acknowledged == 0 || job.acknowledged == *job.tokens.rbegin(),
                   "rule T6: a worker has acknowledged the job of its successor");
    }
  }

  World& world;
  int producers = 2;
  uint64_t highest_token = 0;
  std::map<std::string, Job> jobs{};
};

}  // namespace

void RunExpiry(World& world) {
  Workload workload(world);
  workload.Prepare({Mkdir("lives")});
  std::vector<Renewer> renewers = {{world, "lives/a"}, {world, "lives/b"}, {world, "lives/c"}};
  int busy = static_cast<int>(renewers.size());
  for (Renewer& renewer : renewers) {
    workload.Spawn([&] {
      renewer.Live();
      --busy;
    });
    workload.Always([&] { renewer.Check(); });
  }
  for (int i = 0; i < 2; ++i) workload.Spawn([&] { RegisterAgainAndAgain(world); });
  workload.Spawn([&] { AwaitEmpty(world, "lives", busy); });
  workload.Join();
}

void RunQueue(World& world) {
  Workload workload(world);
  v1::Step make = Do(v1::Step::MAKE_QUEUE, "q");
  make.mutable_queue()->set_attempts(kAttempts);
  make.mutable_queue()->set_delay_ms(200);
  workload.Prepare({Mkdir("q"), make, Mkdir("out")});
  Farm farm{world};
  for (int i = 0; i < farm.producers; ++i) workload.Spawn([&, i] { farm.Produce(100 * i); });
  for (int i = 0; i < 4; ++i) workload.Spawn([&] { farm.Work(); });
  workload.Spawn([&] { AwaitEmpty(world, "q", farm.producers); });
  workload.Join();
  farm.CheckResults();
}

}  // namespace cairn::testing
