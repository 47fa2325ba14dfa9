#include "metaserver/api/metadata/queued_removals.h"

#include <set>
#include <utility>
#include <vector>

#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

// A busy mount gets a new delegation at once, so none is awaited twice.
void AwaitEachDelegation(LeaseTable& leases, std::vector<InodeId> directories,
                         const std::function<void()>& go) {
  while (!directories.empty()) {
    const InodeId next = directories.back();
    directories.pop_back();
    const auto rest = [&leases, directories, go] { AwaitEachDelegation(leases, directories, go); };
    if (leases.DeferIfDelegated(SessionId(), {next}, rest)) return;
  }
  go();
}

}  // namespace

Status AwaitQueuedRemovals(const ReadView& view, LeaseTable& leases, InodeId directory,
                           bool is_tree, const std::function<void()>& go) {
  std::vector<InodeId> directories{directory};
  std::set<SessionId> sessions;  // Each returns all its directories together.
  const auto add = [&](std::string_view key, std::string_view) {
    const auto [session, delegated] = schema::ParseDelegationKey(key);
    if (!sessions.contains(session) && leases.IsDelegatedTo(session, delegated) &&
        LiesInTree(view, delegated, directory).value_or(true)) {
      sessions.insert(session);
      directories.push_back(delegated);
    }
  };
  if (is_tree) RETURN_IF_ERROR(VisitRawRows(view, schema::kDelegationPrefix, add));
  AwaitEachDelegation(leases, std::move(directories), go);
  return OkStatus();
}

}  // namespace cairn
