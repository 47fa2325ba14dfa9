#include "client/inline_journals.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "common/logging.h"

namespace cairn::client {
namespace {

constexpr std::string_view kRollbackJournalSuffix = "-journal";
constexpr Duration kInlineJournalLife = std::chrono::seconds(1);
constexpr Duration kJournalOpenTimeout = std::chrono::seconds(5);
constexpr size_t kMaxInlineJournals = 256;

}  // namespace

void InlineJournals::OnCreated(const Identity& who, InodeId parent, std::string_view name,
                               FileWriter& file) {
  if (!name.ends_with(kRollbackJournalSuffix) || !mount_.session.may_inline_journals()) return;
  {
    const absl::MutexLock lock(&mu_);
    if (journals_.size() >= kMaxInlineJournals) return;
    journals_.push_back({parent, std::string(name), Identity{who.uid, who.gid, who.groups},
                         file.Shared(), Deadline::After(kInlineJournalLife)});
    if (!std::exchange(has_timer_, true))
      pool_.RunAfter(kInlineJournalLife, [this] { PromoteExpired(); });
  }
  file.BeginJournal();
}

void InlineJournals::OnUnlinked(InodeId parent, std::string_view name) {
  if (!name.ends_with(kRollbackJournalSuffix)) return;
  std::list<Journal> removed;  // Its file is destroyed without the lock.
  const absl::MutexLock lock(&mu_);
  const auto newest = std::find_if(journals_.rbegin(), journals_.rend(), [&](const Journal& each) {
    return each.parent == parent && each.name == name;
  });
  if (newest != journals_.rend())
    removed.splice(removed.end(), journals_, std::prev(newest.base()));
}

void InlineJournals::PromoteExpired() {
  std::list<Journal> expired;
  {
    const absl::MutexLock lock(&mu_);
    if (!journals_.empty() && journals_.front().expiry.Passed())
      expired.splice(expired.end(), journals_, journals_.begin());
  }
  if (!expired.empty()) Promote(expired.front());
  const absl::MutexLock lock(&mu_);
  has_timer_ = !journals_.empty();
  if (has_timer_) pool_.RunAfter(journals_.front().expiry.Left(), [this] { PromoteExpired(); });
}

// If this fails, the file is intact, and its next writer moves it.
void InlineJournals::Promote(const Journal& journal) {
  if (!journal.file->EndJournal() || mount_.near_full.Now()) return;
  const InodeId inode = journal.file->id();
  const auto opened = operations_.OpenForMount(journal.creator, inode, O_WRONLY,
                                               Deadline::After(kJournalOpenTimeout));
  if (!opened) {
    LOG_DEBUG("journal stays inline inode={} cause=\"{}\"", inode, opened.error());
    return;
  }
  FileHandle& handle = FileHandle::Of(opened->file);
  handle.writer().StartPromotion();
  operations_.Release(handle);
}

}  // namespace cairn::client
