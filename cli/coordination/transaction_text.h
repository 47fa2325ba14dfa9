// Reads the JSON form of a transaction (docs/operations/transactions.md), and the values that it
// shares with the command line. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "cairn/v1/transaction.pb.h"
#include "common/status.h"
#include "common/units.h"

namespace cairn {

inline constexpr size_t kLongestTransactionText = 4u << 20;

// The text is UTF-8, with or without a byte order mark, or UTF-16 with one. A key that is unknown
// or comes twice is refused, because a condition that is overlooked would let the steps run.
Result<v1::TransactRequest> ParseTransaction(std::string_view text);

// "644" or "0644".
Result<uint32_t> ParseFileMode(std::string_view text);
Result<uint64_t> ParseLockToken(std::string_view text);
// Returns the seconds of a duration such as "90s", which must be at least `least`.
Result<uint32_t> ParseStepSeconds(std::string_view text, uint32_t least = 1,
                                  BareNumber bare = BareNumber::kSeconds);

}  // namespace cairn
