#include "metaserver/leader/proposals/orphan_release.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/logging.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {

// An open of the orphan waits until it is decided who holds it.
void OrphanRelease::ReleaseStrangers(InodeId orphan) {
  const Term term = state_.ServingTerm();
  if (term == Term()) return;  // The next leader does it when the sessions report to it.
  sessions_.BeginRemoval(orphan);
  const std::shared_ptr<void> decided(nullptr,
                                      [this, orphan](void*) { sessions_.EndRemoval(orphan); });
  const auto row = LoadRow<v1::OrphanRecord>(*state_.View(), schema::OrphanKey(orphan));
  if (!row || !*row) return;
  const std::vector<SessionId> presumed = leases_.PresumedHolders(orphan);
  for (const uint64_t holder : (*row)->holders()) {
    if (std::ranges::count(presumed, SessionId(holder)) > 0) continue;
    if (sessions_.MayHold(SessionId(holder), orphan)) continue;
    v1::Command command;
    command.set_only_in_term(term.value);
    command.mutable_release_orphan()->set_inode(orphan.value);
    command.mutable_release_orphan()->set_session(holder);
    proposer_.Propose(std::move(command), [this, orphan, holder, decided](const auto& outcome) {
      if (outcome) return void(replies_.ForgetIfGone(orphan));
      LOG_WARN("unlinked file kept until its session ends inode={} session={} error={}", orphan,
               holder, outcome.error());
    });
  }
}

void OrphanRelease::ReleaseOrphansOf(SessionId session) {
  std::vector<InodeId> orphans;
  const auto collect = [&](std::string_view key, std::string_view value) {
    v1::OrphanRecord orphan;
    if (ParseRow(key, value, orphan).ok() && std::ranges::count(orphan.holders(), session.value)) {
      orphans.emplace_back(schema::KeyNumber(key.substr(1)));
    }
  };
  const Status status = VisitRawRows(*state_.View(), schema::kOrphanPrefix, collect);
  if (!status.ok()) LOG_WARN("cannot read orphaned inodes error={}", status);
  for (const InodeId orphan : orphans) ReleaseStrangers(orphan);
}

}  // namespace cairn
