// A session of a model mount.
#pragma once

#include <optional>
#include <string>

#include "tests/simulation/metaserver/cluster/world.h"
#include "tests/support/transaction_words.h"

namespace cairn::testing {

// It has one request under way at a time, and opens another session when it has lost one.
class Client {
 public:
  explicit Client(World& world, bool takes_leases = false);
  ~Client();  // Closes the session.

  uint64_t session() const { return session_; }
  // Opens the same session again, or a new one if that has ended.
  void Open();
  v1::RequestId NextId();

  template <typename Response>
  Result<Response> CallOnce(v1::Method method, const google::protobuf::MessageLite& request) {
    return ParseReply<Response>(world_.Exchange(
        method, request.SerializeAsString(),
        method == v1::METADATA_PEEK ? Delivery::kAnyMember : Delivery::kUnreliable));
  }
  // Repeats the request until it has an answer. kUnknownSession: the outcome is unknown.
  template <typename Response = v1::EntryResponse>
  Result<Response> Call(v1::Method method, const google::protobuf::MessageLite& request) {
    Result<std::string> reply =
        world_.Insist(method, request.SerializeAsString(), Delivery::kUnreliable);
    // A mount with leases must first forget them, so it reports to a new leader by itself.
    const bool has_new_leader = !takes_leases_ && term_ != world_.term();
    if (has_new_leader || (!reply && reply.error().code() == ErrorCode::kUnknownSession)) Open();
    return ParseReply<Response>(reply);
  }
  Result<v1::TransactResponse> Transact(const Steps& steps, const Conditions& conditions = {});
  // Returns the first result, if the transaction is known to have succeeded.
  std::optional<v1::StepResult> Run(const Steps& steps, const Conditions& conditions = {});
  // These two write as a mount does. The first returns 0 unless the file is known to be made.
  uint64_t Create(const std::string& directory, const std::string& name);
  bool Commit(uint64_t inode, bool last, const std::optional<std::string>& data = std::nullopt);

 private:
  World& world_;
  const bool takes_leases_;
  const std::string name_;
  uint64_t session_ = 0;
  uint64_t sequence_ = 0;
  Term term_;
};

}  // namespace cairn::testing
