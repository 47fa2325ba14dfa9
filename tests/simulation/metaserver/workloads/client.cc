#include "tests/simulation/metaserver/workloads/client.h"

#include <fcntl.h>

#include "namespace/mount_rules.h"

namespace cairn::testing {

Client::Client(World& world, bool takes_leases)
    : world_(world), takes_leases_(takes_leases), name_(std::to_string(world.random().Next())) {
  Open();
}

Client::~Client() {
  v1::CloseSessionRequest request;
  request.set_session(session_);
  (void)world_.Call<v1::CloseSessionResponse>(v1::METADATA_CLOSE_SESSION, request).has_value();
}

void Client::Open() {
  v1::OpenSessionRequest request;
  term_ = world_.term();
  request.set_client_id(name_);
  request.set_leases(takes_leases_);
  request.set_known_rules(kKnownRules);
  const auto opened = ParseReply<v1::OpenSessionResponse>(
      world_.Insist(v1::METADATA_OPEN_SESSION, request.SerializeAsString(), Delivery::kUnreliable));
  if (opened) session_ = opened->session();
}

v1::RequestId Client::NextId() {
  v1::RequestId id;
  id.set_session(session_);
  id.set_sequence(++sequence_);
  id.set_lowest_unanswered(sequence_);
  return id;
}

Result<v1::TransactResponse> Client::Transact(const Steps& steps, const Conditions& conditions) {
  v1::TransactRequest request = TransactionOf(steps, conditions);
  *request.mutable_id() = NextId();
  return Call<v1::TransactResponse>(v1::FILES_TRANSACT, request);
}

std::optional<v1::StepResult> Client::Run(const Steps& steps, const Conditions& conditions) {
  const Result<v1::TransactResponse> response = Transact(steps, conditions);
  if (!response || !response->has_succeeded()) return std::nullopt;
  return response->results(0);
}

uint64_t Client::Create(const std::string& directory, const std::string& name) {
  v1::CreateRequest request;
  *request.mutable_id() = NextId();
  request.set_parent(world_.InodeAt(directory));
  request.set_name(name);
  request.set_flags(O_WRONLY | O_EXCL);
  return Call(v1::METADATA_CREATE, request).value_or(v1::EntryResponse()).attributes().inode();
}

bool Client::Commit(uint64_t inode, bool last, const std::optional<std::string>& data) {
  v1::CommitWriteRequest request;
  *request.mutable_id() = NextId();
  request.set_inode(inode);
  request.mutable_modify_time()->set_seconds(1);
  request.set_last(last);
  if (data) {
    request.set_inline_data(*data);
    request.set_end(data->size());
  }
  return Call(v1::METADATA_COMMIT_WRITE, request).has_value();
}

}  // namespace cairn::testing
