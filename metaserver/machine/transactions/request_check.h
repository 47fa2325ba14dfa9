// Checks all of a transaction that does not depend on the rows. Pure.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/transaction.pb.h"
#include "common/status.h"

namespace cairn {

inline constexpr int kMostSteps = 128;

inline bool IsReadOnly(const v1::TransactRequest& request) {
  return std::ranges::all_of(request.steps(),
                             [](const v1::Step& step) { return step.kind() == v1::Step::GET; });
}

// Returns the names of a relative path. They point into it, and "." is none.
std::vector<std::string_view> NamesOnPath(std::string_view path);

// Returns the error with the number, the kind and the path of its step or condition in front.
Status ErrorOfStep(int index, const v1::Step& step, const Status& error);
Status ErrorOfCondition(int index, const v1::Condition& condition, const Status& error);

// Returns kTooLarge, kNameTooLong or kInvalidArgument.
Status CheckTransaction(const v1::TransactRequest& request);

}  // namespace cairn
