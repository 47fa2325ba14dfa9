// Tells what differs between two snapshots of a directory, at a cost that follows the changes.
// Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "cairn/v1/snapshots.pb.h"
#include "namespace/rows/read_view.h"

namespace cairn {

struct DiffPage {
  const v1::SnapshotRow& from;
  const v1::SnapshotRow* to = nullptr;  // Null stands for the tree as it is now.
  const v1::Caller& caller;             // It is told only of names that it could list.
  std::string_view cursor;
  size_t most_rows = 1000;   // The page ends when it has looked at about so many.
  bool is_detailed = false;  // As in the request.
};

// `view` is a PastView. Returns kInvalidArgument if `from` is the newer one, or for a bad cursor.
Result<v1::DiffSnapshotsResponse> DiffSnapshots(const ReadView& view, const DiffPage& page);

}  // namespace cairn
