#include "chunkserver/replication/read/foreign_read_path.h"

#include <algorithm>

#include "chunkserver/replication/core/wire.h"

namespace cairn {

// A mount that keeps getting answers would never learn that a part has moved to another disk.
Status ForeignReadPath::CheckMapOfMount(const v1::ReadChunkRequest& request) const {
  const PgId group(request.chunk().group());
  const Assignment assignment = parts_.table.Current(group);
  if (assignment.role == OwnRole::kPrimary) return OkStatus();
  parts_.table.Want(group);
  const GroupRowPtr& row = assignment.row;
  if (row == nullptr || !row->activated || row->epoch <= Epoch(request.chunk().epoch())) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kStaleEpoch, "placement group {} has a newer epoch", group);
}

// With a lease this disk knows every era that has passed, so no chunk of these layers was removed.
Status ForeignReadPath::CheckMayAnswer(const v1::ReadChunkRequest& request,
                                       const LayerAccess& access) const {
  constexpr uint64_t kLongestQuietMs = uint64_t{1} << 40;
  const std::chrono::milliseconds quiet(std::min(request.quiet_ms(), kLongestQuietMs));
  if (quiet.count() == 0 || !parts_.table.WasActiveWithin(PgId(request.chunk().group()), quiet)) {
    RETURN_IF_ERROR(parts_.table.CheckLease());
  }
  return parts_.eras.CheckEra(access.era);
}

bool ForeignReadPath::TryRead(const ReadCall& call, const LayerAccess& access, bool stays_local) {
  const v1::ReadChunkRequest& request = call.request();
  const BlockRange range = BlocksOf(request.offset(), request.length());
  const ForeignLayers::Options options{access.serial, range, request.decodes(), stays_local};
  if (const Status wanted = CheckStillWanted(call); !wanted.ok()) {
    call.Fail(wanted);
    return true;
  }
  const Result<LayerView> view = layers_.Describe(*access.foreign, request.chunk(), options);
  Result<ChunkRead> read = ChunkRead{.absent = true, .data = {}, .crcs = {}};
  if (!view) read = Fail(view.error());
  if (view && view->AnyExists()) read = layers_.Read(*view, range, options);
  const bool is_missing = read && read->absent && request.must_exist();
  if (stays_local && (!read || is_missing)) return false;

  if (const Status allowed = CheckMayAnswer(request, access); !allowed.ok()) {
    call.Fail(allowed);
  } else if (!read) {
    call.Fail(read.error());
  } else if (is_missing) {
    layers_.ReportMissing(*view);
    call.Fail(Status::Error(ErrorCode::kIoError,
                            "chunk {} is missing from a written range of the file",
                            IdOf(request.chunk())));
  } else {
    v1::ReadChunkResponse response;
    response.set_absent(read->absent);
    response.mutable_crcs()->Add(read->crcs.begin(), read->crcs.end());
    call.Reply(response, std::move(read->data));
  }
  return true;
}

void ForeignReadPath::Read(const ReadCall& call, const LayerAccess& access) {
  if (const Status map = CheckMapOfMount(call.request()); !map.ok()) return call.Fail(map);
  const auto ask_others = [this, call, access] {
    parts_.workers.foreign.Submit([this, call, access, alive = call.KeepAlive()] {
      TryRead(call, access, /*stays_local=*/false);
    });
  };
  if (call.request().decodes()) return ask_others();
  parts_.disk.queue().Submit(DiskWork::kRead, [this, call, access, ask_others] {
    if (!TryRead(call, access, /*stays_local=*/true)) ask_others();
  });
}

}  // namespace cairn
