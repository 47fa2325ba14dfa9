// The pools that a directory's layout stands for, before and after a change. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "cairn/v1/command.pb.h"
#include "common/status.h"

namespace cairn {

// Only the copies, the class and the code of these pools count.
struct LayoutPools {
  v1::Pool writes;
  std::optional<v1::Pool> later;
};

bool IsSameKindOfPool(const v1::Pool& a, const v1::Pool& b);

// Returns whether each data part gets a cell of such a chunk.
bool FitsCode(uint32_t chunk_size, const v1::ErasureCode& code);

// What `set` leaves out stays. A later pool without a class of its own follows the pool for writes.
// kInvalidArgument says what would work.
Result<LayoutPools> ChangeLayoutPools(const LayoutPools& now, const v1::SetLayoutCommand& set,
                                      uint32_t chunk_size);

}  // namespace cairn
