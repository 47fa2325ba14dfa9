#include "tests/simulation/metaserver/cluster/host.h"

#include <openssl/rand.h>

#include <algorithm>

#include "metaserver/api/admin/cluster_service.h"
#include "metaserver/api/admin/service_gate.h"
#include "tests/simulation/metaserver/cluster/world.h"

// Replaces OpenSSL's function in this program, because token keys are part of the replicated state.
extern "C" int RAND_bytes(unsigned char* buf, int num) {
  std::fill_n(buf, num, 'k');
  return 1;
}

namespace cairn::testing {
namespace {

constexpr char kLogDirectory[] = "/log";

// The crashed process still has to unwind, and must not write to the files of its successor.
std::shared_ptr<ForgetfulFiles> CopyLog(ForgetfulFiles& from) {
  auto to = std::make_shared<ForgetfulFiles>();
  CAIRN_CHECK(to->MakeDirectory(kLogDirectory).ok());
  const std::vector<std::string> names = from.List(kLogDirectory).value();
  for (const std::string& name : names) {
    const std::string path = fmt::format("{}/{}", kLogDirectory, name);
    CAIRN_CHECK(ReplaceFile(*to, path, LoadFile(from, path).value()).ok());
  }
  return to;
}

}  // namespace

raft::Members Founders() {
  return {{ServerId(1), "a"}, {ServerId(2), "b"}, {ServerId(3), "c"}};
}

void Host::Start() {
  if (process_ != nullptr) return;
  process_.reset(new HostProcess{TaskScheduler(world_), files_});
  world_.fibers().Start(domain_, [this] {
    if (const Status opened = OpenState(); !opened.ok()) {
      return world_.Expect(false, "a metaserver does not start: " + opened.message());
    }
    AssembleCore();
    is_up_ = true;
    process_->raft->Start();
    process_->tasks.Start();
  });
}

Status Host::OpenState() {
  RaftNodeOptions options;
  options.directory = kLogDirectory;
  options.files = files_.get();
  options.clock = &world_;
  // The log is so short that a member needs a Raft snapshot after an outage of seconds.
  options.storage.segment_bytes = 2048;
  options.kept_segments = 1;
  options.on_failed = [this](const Status& cause) { world_.Expect(!is_up_, cause.message()); };
  const OpenLog open = [&](StateMachine& machine,
                           LeadershipObserver& observer) -> Result<std::unique_ptr<ReplicatedLog>> {
    options.observer = &observer;
    ASSIGN_OR_RETURN(auto node, RaftNode::Open(options, machine, *this));
    RETURN_IF_ERROR(node->Adopt(id_, Founders()));
    process_->raft = node.get();
    return std::unique_ptr<ReplicatedLog>(std::move(node));
  };
  auto home = state_disk_.MakeHome(std::bind_front(&World::NoteState, &world_),
                                   [this] { world_.Count("Raft snapshots"); });
  ASSIGN_OR_RETURN(process_->state, OpenReplicatedState(std::move(home), open, world_));
  return OkStatus();
}

void Host::AssembleCore() {
  const MergeCall merge = [this](const auto&, const auto& request, Deadline, auto done) {
    CallDisk([this, request] { return world_.chunkserver().Merge(request); }, std::move(done));
  };
  const FetchAppendCall fetch = [this](const auto&, const auto& request, Deadline, auto done) {
    CallDisk([this, request] { return world_.chunkserver().FetchAppend(request); },
             std::move(done));
  };
  const auto prompt = [this](const auto&, Deadline) { world_.chunkserver().Prompt(); };
  MetaserverCore& core =
      process_->core.emplace(CoreParts{*process_->state, process_->tasks, process_->reserve, *this,
                                       merge, fetch, prompt, [this] { return id_; }, 1u << 30});
  RegisterClusterService(
      core.handlers, core.membership, core.activation,
      [] { return std::vector<v1::MetaserverMember>(); }, core.self);
  core.metadata.coordination().freshness().SetLeaderQuery(std::bind_front(&Host::AskLeader, this));
  core.state.Subscribe([this](const auto& applied) {
    for (const auto& victim : applied.command.transact().victims()) {
      Term& term = world_.removal_terms[victim.inode()];
      term = std::max(term, Term(applied.command.only_in_term()));
    }
    if (ServingTerm() != Term()) world_.NoteCommand(applied.command, applied.outcome);
  });
  process_->gate = MakeServiceGate(core.handlers, core.state, &core.leases, &core.guard);
}

void Host::AskLeader(const Freshness::Done& done) {
  if (ServingTerm() != Term()) return done(ConfirmOwnIndex(*process_->state));
  ++process_->active_calls;
  world_.Spawn([this, done] {
    const auto reply = world_.Exchange(v1::METADATA_CONFIRM, "", Delivery::kUnreliable);
    world_.fibers().Start(domain_, [this, done, reply] {
      done(ParseReply<v1::ConfirmResponse>(reply).transform(&v1::ConfirmResponse::index));
      --process_->active_calls;
    });
  });
}

void Host::LosePower() {
  if (!std::exchange(is_up_, false)) return;
  std::mt19937_64 random(world_.random().Next());
  files_->LosePower(random);
  files_ = CopyLog(*files_);
  if (state_disk_.LosePower(world_.random()) > 0 && world_.IsFaulty()) world_.Count("lost state");
  world_.fibers().Resume(domain_);
  world_.fibers().Start(domain_, [this] {
    process_->raft->Refuse();
    process_->tasks.Stop();
    while (process_->active_calls > 0) world_.Sleep(10ms);
    CAIRN_CHECK(process_->state->Stop().ok());
    process_.reset();
  });
}

void Host::Pause(Duration time) {
  if (!is_up_) return;
  world_.fibers().Pause(domain_);
  world_.After(time, [this] { world_.fibers().Resume(domain_); });
}

void Host::Enter(std::function<void(HostProcess&)> work) {
  world_.fibers().Start(domain_, [this, work = std::move(work)] {
    if (!is_up_) return;
    ++process_->active_calls;
    work(*process_);
    --process_->active_calls;
  });
}

void Host::Transmit(Host& to, const std::function<void(HostProcess&)>& arrival) {
  if (!is_up_ || world_.Now() < std::max(mute_until, to.deaf_until)) return;
  for (int copies = world_.DrawCopies(); copies > 0; --copies) {
    const auto delay = world_.DrawDelay(world_.random(), world_.raft_delay());
    if (delay) world_.After(*delay, [&to, arrival] { to.Enter(arrival); });
  }
}

void Host::Send(raft::Message message) {
  Host& peer = world_.hosts().at(message.to.value - 1);
  // A reply travels on the connection of its request, so it reaches no later process.
  const auto reply = [this, &peer,
                      life = files_](const Result<std::optional<raft::Message>>& answer) {
    if (!answer || !*answer) return;
    peer.Transmit(*this, [life, response = **answer](HostProcess& process) {
      if (process.files == life) process.raft->HandleReply(response);
    });
  };
  Transmit(peer, [request = std::move(message), reply](HostProcess& process) {
    process.raft->HandleRequest(request, reply);
  });
}

template <typename Work, typename Done>
void Host::CallDisk(const Work& work, Done done) {
  ++process_->active_calls;
  world_.fibers().Start(domain_, [this, work, done = std::move(done)] {
    const auto reply =
        std::make_shared<decltype(work())>(Fail(ErrorCode::kUnavailable, "no reply"));
    // A late request takes effect although its sender has given up.
    const auto delay = world_.DrawDelay(world_.random(), 15ms);
    if (delay && is_up_) world_.After(*delay, [reply, work] { *reply = work(); });
    world_.Sleep(world_.loses_messages && world_.random().Chance(100) ? 1s : 20ms);
    done(*reply);
    --process_->active_calls;
  });
}

void Host::Remove(const v1::ServerRecord&, const v1::RemoveChunksRequest& request, Deadline,
                  std::function<void(Status)> done) {
  const auto remove = [this, request]() -> Result<v1::FoldChunksResponse> {
    RETURN_IF_ERROR(world_.chunkserver().Remove(request));
    return {};
  };
  CallDisk(remove,
           [done = std::move(done)](const auto& reply) { done(internal::StatusOf(reply)); });
}

}  // namespace cairn::testing
