// Refuses a freeze that would bind files outside the caller's own tree: those below another mount,
// and those with hard links elsewhere that are another user's (decision 0061).
#pragma once

#include "cairn/v1/transaction.pb.h"
#include "common/ids.h"
#include "namespace/rows/read_view.h"

namespace cairn {

inline constexpr size_t kRowsCheckedAtOnce = 2000;

// The leader's check before it proposes the request. Returns false if it needs more than `rows`
// rows.
Result<bool> CheckFreezes(const ReadView& view, const v1::TransactRequest& request, size_t rows);

// Catches a link that was made after that check, as far as the thread that applies the log can
// afford to search.
Status RecheckForeignLinks(const ReadView& view, InodeId top, const v1::Caller& caller);

}  // namespace cairn
