#include "metaserver/api/admin/divergence_admin.h"

#include <map>
#include <utility>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "metaserver/leader/disks/server_channel.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/reports/search/file_paths.h"

namespace cairn {
namespace {

using ForwardedCall = Call<v1::DivergenceRequest, v1::DivergenceResponse>;

// A disk reports no more than this either.
constexpr size_t kMaxDivergedChunks = 1000;

Result<v1::ListDivergedResponse> ListDiverged(const AdminContext& parts, uint64_t inode) {
  ASSIGN_OR_RETURN(const auto map, parts.maps->Get());
  v1::ListDivergedResponse response;
  std::map<ChunkId, std::vector<v1::ChunkFinding>> chunks;
  for (const auto& [server, record] : map->servers) {
    const ServerCounters counters = parts.registry->Counters(server);
    const bool is_cut_short = counters.diverged.size() >= kMaxDivergedChunks &&
                              (inode == 0 || inode >= counters.diverged.back().inode());
    if (is_cut_short || !counters.known) response.set_more(true);
    for (const v1::LostChunk& chunk : counters.diverged) {
      if (inode != 0 && chunk.inode() != inode) continue;
      v1::ChunkFinding& finding = chunks[{InodeId(chunk.inode()), chunk.index()}].emplace_back();
      finding.set_inode(chunk.inode());
      finding.set_index(chunk.index());
      finding.set_group(chunk.group());
      finding.set_server(server.value);
      finding.set_code("DIVERGED");
    }
    while (chunks.size() > kMaxDivergedChunks) {
      chunks.erase(std::prev(chunks.end()));
      response.set_more(true);
    }
  }
  std::vector<v1::ChunkFinding> findings;
  for (const auto& [id, found] : chunks)
    findings.insert(findings.end(), found.begin(), found.end());
  AddPaths(*parts.state->View(), {}, findings);
  for (v1::ChunkFinding& finding : findings) *response.add_findings() = std::move(finding);
  return response;
}

Status ForwardToDisk(const AdminContext& parts, const ForwardedCall& call) {
  const v1::DivergenceRequest& request = call.request();
  if (request.action() == v1::DivergenceRequest::SAVE) {
    return {ErrorCode::kInvalidArgument, "only a scrub saves diverged blocks"};
  }
  ASSIGN_OR_RETURN(const auto map, parts.maps->Get());
  ServerId disk(request.disk());
  if (request.action() == v1::DivergenceRequest::APPLY) {
    const v1::PlacementGroup* group = map->FindGroup(PgId(request.piece().group()));
    const v1::Member* primary = group != nullptr ? PrimaryOf(*group) : nullptr;
    if (primary == nullptr) return {ErrorCode::kBusy, "the chunk has no active replica"};
    disk = ServerId(primary->server());
  }
  const v1::ServerRecord* record = map->FindServer(disk);
  if (record == nullptr) return Status::Error(ErrorCode::kNotFound, "there is no disk {}", disk);
  const auto reply = [call, disk](const Result<RawReply>& answer) {
    if (answer) return call.Finish(answer->Parse<v1::DivergenceResponse>());
    // The caller would take the disk's kUnavailable for this metaserver's.
    const bool is_busy = answer.error().code() == ErrorCode::kBusy;
    call.Fail(Status::Error(is_busy ? ErrorCode::kBusy : ErrorCode::kIoError, "disk {}: {}", disk,
                            answer.error().message()));
  };
  ChannelTo(*parts.channels, *record)
      ->CallAsync(v1::CHUNK_DIVERGENCE, request, {}, call.deadline(), reply);
  return OkStatus();
}

}  // namespace

void RegisterDivergenceAdmin(Dispatcher& dispatcher, const AdminContext& parts) {
  dispatcher.Handle<v1::ListDivergedRequest, v1::ListDivergedResponse>(
      v1::ADMIN_LIST_DIVERGED,
      [parts](const auto& call) { call.Finish(ListDiverged(parts, call.request().inode())); });
  dispatcher.Handle<v1::DivergenceRequest, v1::DivergenceResponse>(
      v1::ADMIN_DIVERGENCE, [parts](const ForwardedCall& call) {
        if (const Status sent = ForwardToDisk(parts, call); !sent.ok()) call.Fail(sent);
      });
}

}  // namespace cairn
