// The metaservers, the network and the faults of one run, and the clients that live in it.
#pragma once

#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/chunks/fibers.h"
#include "tests/simulation/coordination/scenarios.h"
#include "tests/support/memory_group.h"
#include "tests/support/transaction_words.h"

namespace cairn::testing {

using namespace std::chrono_literals;

// Confined to one thread, on which each client is a fiber.
class World {
 public:
  explicit World(uint64_t seed);

  MemoryGroup& group() { return group_; }
  simulation::Random& random() { return random_; }
  BootTime Now() { return group_.clock().Now(); }

  // These steps run before anything can go wrong.
  void Prepare(const Steps& steps);
  void Spawn(std::function<void()> client) { fibers_.Start(domain_, std::move(client)); }
  // It is checked after each event that commits something.
  void Always(std::function<void()> invariant) { invariants_.push_back(std::move(invariant)); }
  // Runs with faults for this time or until Calm(), and then until all clients have ended.
  void Run(Duration faulty);
  void Calm() { is_faulty_ = false; }
  bool IsFaulty() const { return is_faulty_ && IsSound(); }
  bool IsSound() const { return report_.violation.empty(); }
  void Expect(bool holds, const char* otherwise);
  void Count(const std::string& what) { ++report_.counts[what]; }
  const Report& report() const { return report_; }

  // These are for fibers. A rest is mostly shorter than `usual`, but now and then a long pause.
  void Sleep(Duration time);
  void Rest(Duration usual);
  // Sends the request once, to the leader unless `anybody` may answer.
  Result<std::string> Exchange(v1::Method method, const std::string& request, bool anybody);

  // These tell what is committed, which no client can know.
  uint64_t InodeAt(const std::string& path);
  v1::InodeRecord RecordAt(const std::string& path);
  std::vector<std::string> NamesIn(const std::string& path);
  bool Lives(uint64_t session);
  // No fault ends this session.
  void Spare(uint64_t session) { spared_ = session; }

 private:
  using Reply = std::shared_ptr<std::optional<Result<std::string>>>;

  void Trace(const std::string& event, const std::string& bytes);
  Duration Below(Duration limit);
  void FollowScheduler();
  void After(Duration delay, std::function<void()> event);
  void Repeat(Duration longest_pause, const std::function<void()>& event);
  // The message may be lost, or very late.
  void Transmit(std::function<void()> arrival);
  void Deliver(v1::Method method, const std::string& request, bool anybody, const Reply& reply);
  void InjectFault();

  simulation::Random random_;
  simulation::Scheduler scheduler_;
  simulation::chunks::Domain domain_{simulation::Time(0), 0};
  simulation::chunks::Fibers fibers_;
  std::vector<std::function<void()>> invariants_;
  Report report_;
  const bool traces_ = std::getenv("CAIRN_TRACE") != nullptr;
  bool is_faulty_ = true;
  BootTime follower_stalls_until_;
  uint64_t spared_ = 0;
  MemoryGroup group_;
  const BootTime start_ = group_.clock().Now();
};

// It has one request under way at a time, and opens another session when it has lost one.
class Client {
 public:
  explicit Client(World& world, bool takes_leases = false);

  uint64_t session() const { return session_; }
  // Opens the same session again, or a new one if that has ended.
  void Open();
  v1::RequestId NextId();

  template <typename Response>
  Result<Response> CallOnce(v1::Method method, const google::protobuf::MessageLite& request) {
    return Parse<Response>(
        world_.Exchange(method, request.SerializeAsString(), method == v1::METADATA_PEEK));
  }
  // Repeats the request until it has an answer. kUnknownSession: the outcome is unknown.
  template <typename Response = v1::EntryResponse>
  Result<Response> Call(v1::Method method, const google::protobuf::MessageLite& request) {
    Result<std::string> reply = Insist(method, request.SerializeAsString());
    // A mount with leases must first forget them, so it reports to a new leader by itself.
    const bool has_new_leader = !takes_leases_ && term_ != world_.group().term();
    if (has_new_leader || (!reply && reply.error().code() == ErrorCode::kUnknownSession)) Open();
    return Parse<Response>(reply);
  }
  Result<v1::TransactResponse> Transact(const Steps& steps, const Conditions& conditions = {});
  // Returns the first result, if the transaction is known to have succeeded.
  std::optional<v1::StepResult> Run(const Steps& steps, const Conditions& conditions = {});
  // These two write as a mount does. The first returns 0 unless the file is known to be made.
  uint64_t Create(const std::string& directory, const std::string& name);
  bool Commit(uint64_t inode, bool last, const std::optional<std::string>& data = std::nullopt);

 private:
  template <typename Response>
  static Result<Response> Parse(const Result<std::string>& reply) {
    if (!reply) return Fail(reply.error());
    Response response;
    CAIRN_CHECK(response.ParseFromString(*reply));
    return response;
  }
  Result<std::string> Insist(v1::Method method, const std::string& request);

  World& world_;
  const bool takes_leases_;
  const std::string name_;
  uint64_t session_ = 0;
  uint64_t sequence_ = 0;
  Term term_;
};

}  // namespace cairn::testing
