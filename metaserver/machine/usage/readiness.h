// Whether the features that depend on the initial accounting scan are available yet.
#pragma once

#include "cairn/v1/records.pb.h"
#include "common/status.h"

namespace cairn {

// These return kNotSupported before the upgrade is finalized, and then with the progress until the
// count has got far enough.
Status CheckHasSums(const v1::StateRecord& state);
Status CheckHasFeed(const v1::StateRecord& state);
// Tokens, queues, frozen trees and reads without leases come with transactions.
Status CheckHasTransactions(const v1::StateRecord& state);

}  // namespace cairn
