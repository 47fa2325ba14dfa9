#include "metaserver/placement/layout_pools.h"

#include <bit>
#include <string>

#include "common/units.h"
#include "namespace/pools.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

v1::Pool MakeKindOfPool(uint32_t copies, const std::string& disk_class) {
  v1::Pool pool;
  pool.set_copies(copies);
  SetClassOf(pool, disk_class);
  return pool;
}

Status CheckCode(const v1::ErasureCode& code, uint32_t chunk_size) {
  if (!GeometryOf(code).IsValid()) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid code {}: it needs {} to {} data parts and 1 to {} parity parts, "
                         "as in 4+2",
                         CodeName(code), kMinDataParts, kMaxDataParts, kMaxParityParts);
  }
  // With m disks away, m + 1 others must be able to say that a chunk is absent (rule E8).
  if (code.data_parts() <= code.parity_parts()) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid code {}: it needs more data parts than parity parts, as in 4+2",
                         CodeName(code));
  }
  if (FitsCode(chunk_size, code)) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "the code {} needs chunks of at least {}, not {}", CodeName(code),
                       FormatBytes(std::bit_ceil(code.data_parts() * kCellBytes)),
                       FormatBytes(chunk_size));
}

}  // namespace

bool IsSameKindOfPool(const v1::Pool& a, const v1::Pool& b) {
  return a.copies() == b.copies() && a.disk_class() == b.disk_class() &&
         GeometryOf(a.code()) == GeometryOf(b.code());
}

bool FitsCode(uint32_t chunk_size, const v1::ErasureCode& code) {
  return chunk_size / kCellBytes >= code.data_parts();
}

Result<LayoutPools> ChangeLayoutPools(const LayoutPools& now, const v1::SetLayoutCommand& set,
                                      uint32_t chunk_size) {
  LayoutPools next{
      MakeKindOfPool(set.copies() != 0 ? set.copies() : now.writes.copies(),
                     set.has_disk_class() ? set.disk_class() : now.writes.disk_class()),
      std::nullopt};
  const v1::Pool before = now.later.value_or(now.writes);
  std::string disk_class =
      before.disk_class() == now.writes.disk_class() ? "" : before.disk_class();
  if (set.later().has_disk_class()) disk_class = set.later().disk_class();
  if (disk_class.empty()) disk_class = next.writes.disk_class();
  const v1::ErasureCode& code = set.later().has_code() ? set.later().code() : before.code();
  if (GeometryOf(code) != CodeGeometry()) {
    RETURN_IF_ERROR(CheckCode(code, chunk_size));
    next.later = MakeKindOfPool(1, disk_class);
    *next.later->mutable_code() = code;
  } else if (disk_class != next.writes.disk_class()) {
    next.later = MakeKindOfPool(next.writes.copies(), disk_class);
  } else if (set.later().has_after_seconds()) {
    return Fail(ErrorCode::kInvalidArgument,
                "an idle time needs a code or another disk class for idle files");
  }
  return next;
}

}  // namespace cairn
