// A hash of all rows but the state row, kept up to date with every batch: members whose states are
// equal have the same one (rule M7). A sum over rows, so that the order of changes does not matter.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_set.h"
#include "common/status.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// What one row adds to the sum.
uint64_t RowHash(std::string_view key, std::string_view value);

using NewKeys = absl::flat_hash_set<std::string>;

// `hash` is that of `before`; the result is that after `changes`. REQUIRES: `before` has none of
// `new_keys`, which are not read.
Result<uint64_t> HashAfter(uint64_t hash, const ReadView& before, const RowChanges& changes,
                           const NewKeys& new_keys = {});

// From all rows anew: for tests, and to check.
Result<uint64_t> HashOf(const ReadView& view);

}  // namespace cairn
