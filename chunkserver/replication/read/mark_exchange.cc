#include "chunkserver/replication/read/mark_exchange.h"

#include <map>

#include "common/cluster_version.h"

namespace cairn {
namespace {

constexpr Duration kFetchMarksDeadline = std::chrono::seconds(2);

}  // namespace

std::optional<v1::CommitMark> MarkExchange::MarkOf(PgId id) const {
  if (parts_.table.cluster_version() < kDataPathClusterVersion) return std::nullopt;
  const PlacementGroup* group = parts_.groups.Find(id);
  const std::optional<CommitMark> mark = group == nullptr ? std::nullopt : group->OwnMark();
  if (!mark) return std::nullopt;
  v1::CommitMark message;
  message.set_group(id.value);
  message.set_epoch(mark->epoch.value);
  message.set_version_epoch(mark->version.epoch.value);
  message.set_version_counter(mark->version.counter);
  return message;
}

void MarkExchange::Answer(const FetchMarksCall& call) const {
  if (call.request().groups_size() > kMaxGroupsPerRequest) {
    return call.Fail(Status::Error(ErrorCode::kTooLarge,
                                   "too many placement groups: {} (maximum {})",
                                   call.request().groups_size(), kMaxGroupsPerRequest));
  }
  v1::FetchMarksResponse response;
  for (const uint32_t group : call.request().groups()) {
    if (const std::optional<v1::CommitMark> mark = MarkOf(PgId(group)))
      *response.add_marks() = *mark;
  }
  call.Reply(response);
}

void MarkExchange::Take(const v1::CommitMark& mark, ServerId sender) {
  const GroupRowPtr row = parts_.table.Current(PgId(mark.group())).row;
  if (row == nullptr || row->epoch != Epoch(mark.epoch()) || row->primary() != sender) return;
  const ChunkVersion version{Epoch(mark.version_epoch()), mark.version_counter()};
  parts_.groups.Of(*row).TakeMark({row->epoch, version});
}

void MarkExchange::FetchMissing() {
  if (parts_.table.cluster_version() < kDataPathClusterVersion) return;
  std::map<ServerId, v1::FetchMarksRequest> requests;
  for (const PlacementGroup* group : parts_.groups.List()) {
    if (!group->NeedsMark()) continue;
    const std::optional<ServerId> primary = parts_.table.Current(group->id()).row->primary();
    if (!primary) continue;
    v1::FetchMarksRequest& request = requests[*primary];
    if (request.groups_size() < kMaxGroupsPerRequest) request.add_groups(group->id().value);
  }
  for (const auto& [primary, request] : requests) Fetch(primary, request);
}

void MarkExchange::Fetch(ServerId primary, const v1::FetchMarksRequest& request) {
  {
    absl::MutexLock lock(&mu_);
    if (!asked_.insert(primary).second) return;
  }
  const auto done = [this, primary](const Result<RawReply>& reply) {
    const auto response = reply ? reply->Parse<v1::FetchMarksResponse>() : Fail(reply.error());
    if (response.has_value()) {
      for (const v1::CommitMark& mark : response->marks()) Take(mark, primary);
    }
    absl::MutexLock lock(&mu_);
    asked_.erase(primary);
  };
  parts_.peers.CallAsync(primary, v1::CHUNK_FETCH_MARKS, request, {},
                         Deadline::After(kFetchMarksDeadline), done);
}

}  // namespace cairn
