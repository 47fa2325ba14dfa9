#include "metaserver/machine/usage/readiness.h"

#include <algorithm>
#include <string_view>

#include "common/cluster_version.h"

namespace cairn {
namespace {

// The count passes about `passes` rows for each inode before it is far enough.
Status NotKeptYet(const v1::StateRecord& state, std::string_view what, uint64_t passes) {
  if (state.cluster_version() < kBooksClusterVersion) {
    return Status::Error(ErrorCode::kNotSupported,
                         "{} cluster version {}: upgrade all servers, then run 'cairn upgrade "
                         "finalize'",
                         what, kBooksClusterVersion);
  }
  const uint64_t rows = std::max<uint64_t>(passes * state.inode_count(), 1);
  return Status::Error(ErrorCode::kNotSupported,
                       "{} the initial scan, which is {} % done; try again when it has finished",
                       what, std::min<uint64_t>(100 * state.books().counted_rows() / rows, 99));
}

}  // namespace

Status CheckHasSums(const v1::StateRecord& state) {
  if (state.has_books() && state.books().next_key().empty()) return OkStatus();
  return NotKeptYet(state, "usage totals need", /*passes=*/2);
}

Status CheckHasFeed(const v1::StateRecord& state) {
  if (state.books().has_names()) return OkStatus();
  return NotKeptYet(state, "the change feed needs", /*passes=*/1);
}

Status CheckHasTransactions(const v1::StateRecord& state) {
  if (state.books().has_names()) return OkStatus();
  return NotKeptYet(state, "this needs", /*passes=*/1);
}

}  // namespace cairn
