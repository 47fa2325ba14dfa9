#include "metaserver/machine/jobs/entry_exchange.h"

#include <sys/stat.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "common/database_files.h"
#include "metaserver/machine/jobs/directory_settings.h"
#include "metaserver/machine/jobs/entry_moves.h"
#include "metaserver/machine/jobs/hidden_tree.h"
#include "metaserver/machine/jobs/job_target.h"
#include "metaserver/machine/jobs/lock_files.h"
#include "metaserver/machine/jobs/step_recall.h"
#include "metaserver/machine/snapshots/kept_settings.h"
#include "metaserver/machine/transactions/lives.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/times.h"
#include "permissions/access.h"

namespace cairn {
namespace {

Result<std::vector<v1::XattrRecord>> LoadAllXattrs(const ReadView& view, const v1::Attributes& of) {
  if (of.xattrs() == 0) return std::vector<v1::XattrRecord>();
  return LoadRows<v1::XattrRecord>(view, schema::XattrPrefix(InodeId(of.inode())));
}

Status RestoreAttributes(const v1::Attributes& from, v1::Attributes& to, MetadataTransaction& txn) {
  const InodeId id(to.inode());
  ASSIGN_OR_RETURN(const auto old_xattrs, LoadAllXattrs(txn, to));
  ASSIGN_OR_RETURN(const auto new_xattrs, LoadAllXattrs(txn, from));
  for (const auto& xattr : old_xattrs) txn.ChangeXattr(schema::XattrKey(id, xattr.name()), nullptr);
  for (const auto& xattr : new_xattrs) txn.ChangeXattr(schema::XattrKey(id, xattr.name()), &xattr);
  to.set_xattrs(from.xattrs());
  to.set_mode(from.mode());
  to.set_uid(from.uid());
  to.set_gid(from.gid());
  to.set_access_acl(from.access_acl());
  to.set_default_acl(from.default_acl());
  *to.mutable_modify_time() = from.modify_time();
  return OkStatus();
}

Status TakeOverSettings(const v1::InodeRecord& hidden, InodeId live, MetadataTransaction& txn) {
  SourceEntry source;
  source.inode = hidden;
  KeepDirectorySettings(txn, InodeId(hidden.attributes().inode()), txn.state().books(),
                        source.inode);
  if (source.inode.has_quota()) source.quota = source.inode.quota();
  if (source.inode.has_queue()) source.queue = source.inode.queue();
  return MergeSettings(std::move(source), live, txn);
}

// Adds the other files of each database, so that one command moves them all.
void AddDatabaseFiles(const ReadView& view, InodeId directory,
                      std::vector<v1::DentryRecord>& entries) {
  std::set<std::string> seen;
  for (const v1::DentryRecord& entry : entries) seen.insert(entry.name());
  const auto add = [&](const std::string& name) {
    if (name.empty() || !seen.insert(name).second) return;
    const Result<v1::DentryRecord> entry = LoadEntry(view, directory, name);
    if (entry && S_ISREG(entry->mode())) entries.push_back(*entry);
  };
  // NOLINTNEXTLINE(modernize-loop-convert): the loop appends to the vector.
  for (size_t i = 0; i < entries.size(); ++i) {
    if (!S_ISREG(entries[i].mode())) continue;
    const std::string name = entries[i].name();
    add(std::string(DatabaseOfJournal(name)));
    for (const std::string_view suffix : kJournalSuffixes) add(name + std::string(suffix));
  }
}

// It lives for one command.
class EntryExchange {
 public:
  EntryExchange(const v1::Command& command, v1::TreeJobRecord& job, MetadataTransaction& txn)
      : command_(command), job_(job), progress_(*job.mutable_replacement()), txn_(txn) {
    for (const Pair& each : progress_.directories()) paired_.insert({each.live(), each.restored()});
    paired_.insert(progress_.frozen_trees().begin(), progress_.frozen_trees().end());
  }

  Status Run() {
    while (progress_.phase() != v1::Replacement::DISCARDING) {
      const bool moves_out = progress_.phase() == v1::Replacement::MOVING_OUT;
      left_ = kMostEntriesReplaced;
      while (std::cmp_less(progress_.next_directory(), progress_.directories_size())) {
        if (!IsRecalled(command_, pair().live()))
          return {ErrorCode::kBusy, "the target has changed"};
        RETURN_IF_ERROR(moves_out ? MoveOut() : MoveIn());
        RETURN_IF_ERROR(UpdateDirectory(!moves_out && progress_.next_key().empty()));
        if (!progress_.next_key().empty()) return OkStatus();
        progress_.set_next_directory(progress_.next_directory() + 1);
      }
      progress_.set_next_directory(0);
      progress_.set_phase(moves_out ? v1::Replacement::MOVING_IN : v1::Replacement::DISCARDING);
    }
    progress_.clear_directories();
    progress_.clear_frozen_trees();
    return OkStatus();
  }

 private:
  using Pair = v1::Replacement::Directory;

  Pair& PairAt(uint32_t index) { return *progress_.mutable_directories(static_cast<int>(index)); }
  Pair& pair() { return PairAt(progress_.next_directory()); }
  const v1::Time& now() const { return command_.time(); }

  bool Stays(const v1::DentryRecord& entry) const {
    return paired_.contains(entry.inode()) || entry.inode() == progress_.aside() ||
           (txn_.state().books().life_count() > 0 && IsEphemeral(txn_, InodeId(entry.inode())));
  }

  // Leaves `next_key` empty if the directory has no more.
  Result<std::vector<v1::DentryRecord>> TakeEntries(uint64_t directory) {
    const std::string prefix = schema::DentryPrefix(InodeId(directory));
    const std::string from = std::max(prefix, progress_.next_key());
    progress_.clear_next_key();
    std::vector<v1::DentryRecord> entries;
    const auto add = [&](std::string_view key, v1::DentryRecord entry) {
      if (entries.size() == left_) progress_.set_next_key(std::string(key));
      if (entries.size() < left_) entries.push_back(std::move(entry));
      return progress_.next_key().empty();
    };
    RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(txn_, prefix, from, add));
    left_ -= entries.size();
    if (!progress_.next_key().empty()) AddDatabaseFiles(txn_, InodeId(directory), entries);
    std::erase_if(entries, [this](const v1::DentryRecord& entry) { return Stays(entry); });
    return entries;
  }

  Status MoveOut() {
    ASSIGN_OR_RETURN(const auto entries, TakeEntries(pair().live()));
    // The replaced tree has its empty directories too.
    while (progress_.next_directory() > 0 && pair().aside() == 0)
      RETURN_IF_ERROR(MakeHighestMissingAside());
    for (const v1::DentryRecord& entry : entries) {
      if (!IsHeldLockFile(txn_, InodeId(entry.inode()))) RETURN_IF_ERROR(SetAside(entry));
    }
    return OkStatus();
  }

  // A program may have created one of the names since an earlier command.
  Status MoveIn() {
    if (pair().restored() == 0) return OkStatus();
    const InodeId live(pair().live());
    ASSIGN_OR_RETURN(v1::InodeRecord hidden, LoadDirectory(txn_, InodeId(pair().restored())));
    if (progress_.next_key().empty()) RETURN_IF_ERROR(TakeOverSettings(hidden, live, txn_));
    ASSIGN_OR_RETURN(const auto entries, TakeEntries(pair().restored()));
    if (is_resumed_) RETURN_IF_ERROR(SetJournalsAside(entries));
    for (const v1::DentryRecord& entry : entries) {
      ASSIGN_OR_RETURN(const auto taken, FindEntry(txn_, live, entry.name()));
      if (taken && IsHeldLockFile(txn_, InodeId(taken->inode())) &&
          IsEmptyFile(txn_, InodeId(entry.inode()))) {
        continue;
      }
      if (taken) RETURN_IF_ERROR(SetAside(*taken));
      RETURN_IF_ERROR(ShowEntry(hidden, entry, live, now(), txn_));
    }
    txn_.StoreInode(hidden);
    EndHiddenChange(now(), txn_);
    return OkStatus();
  }

  // They belong to a database that a program has created since an earlier command.
  Status SetJournalsAside(const std::vector<v1::DentryRecord>& restored) {
    for (const v1::DentryRecord& entry : restored) {
      if (!S_ISREG(entry.mode())) continue;
      for (const std::string_view suffix : kJournalSuffixes) {
        const auto journal =
            LoadEntry(txn_, InodeId(pair().live()), entry.name() + std::string(suffix));
        if (journal && S_ISREG(journal->mode())) RETURN_IF_ERROR(SetAside(*journal));
      }
    }
    return OkStatus();
  }

  Status SetAside(const v1::DentryRecord& entry) {
    while (pair().aside() == 0) RETURN_IF_ERROR(MakeHighestMissingAside());
    EntryPlace to{InodeId(pair().aside()), entry.name()};
    for (int number = 2; FindEntry(txn_, to.directory, to.name).value_or(std::nullopt); ++number) {
      const std::string suffix = fmt::format(".{}", number);
      to.name = entry.name().substr(0, kMaxNameBytes - suffix.size()) + suffix;
    }
    return MoveAside(/*caller=*/{}, InodeId(pair().live()), entry, to, now(), txn_);
  }

  Status MakeHighestMissingAside() {
    uint32_t at = progress_.next_directory();
    while (at != 0 && PairAt(PairAt(at).parent()).aside() == 0) at = PairAt(at).parent();
    ASSIGN_OR_RETURN(const v1::InodeRecord live, LoadDirectory(txn_, InodeId(PairAt(at).live())));
    EntryPlace place{InodeId(PairAt(PairAt(at).parent()).aside()), live.name()};
    if (at == 0) {
      ASSIGN_OR_RETURN(*job_.mutable_kept_name(), FindKeptName(job_, txn_));
      place = {InodeId(job_.order().directory()), job_.kept_name()};
    }
    ASSIGN_OR_RETURN(const auto taken, FindEntry(txn_, place.directory, place.name));
    if (taken) return {ErrorCode::kExists, "a program has changed the replaced tree"};
    ASSIGN_OR_RETURN(auto xattrs, LoadAllXattrs(txn_, live.attributes()));
    ASSIGN_OR_RETURN(const InodeId aside,
                     MakeKeptDirectory(live, place, now(), job_, txn_, std::move(xattrs)));
    PairAt(at).set_aside(aside.value);
    if (at == 0) progress_.set_aside(aside.value);
    return OkStatus();
  }

  // It is stored in any case, so that the leader recalls it.
  Status UpdateDirectory(bool is_complete) {
    ASSIGN_OR_RETURN(v1::InodeRecord live, LoadDirectory(txn_, InodeId(pair().live())));
    if (is_complete && pair().restored() != 0) {
      ASSIGN_OR_RETURN(const auto restored, LoadDirectory(txn_, InodeId(pair().restored())));
      const v1::Caller& caller = job_.order().caller();
      if (IsOwner(live.attributes(), caller) && IsOwner(restored.attributes(), caller)) {
        RETURN_IF_ERROR(RestoreAttributes(restored.attributes(), *live.mutable_attributes(), txn_));
        RETURN_IF_ERROR(SucceedRestored(txn_, restored, live));
        txn_.NoteEvent(v1::CHANGE_CHANGED, live);
      }
    }
    MarkChanged(live, now());
    txn_.StoreInode(live);
    txn_.EndChange(now());
    return OkStatus();
  }

  const v1::Command& command_;
  v1::TreeJobRecord& job_;
  v1::Replacement& progress_;
  MetadataTransaction& txn_;
  const bool is_resumed_ = !progress_.next_key().empty();
  std::set<uint64_t> paired_;  // These entries are not moved.
  size_t left_ = 0;            // Entries that this command may still move in the current phase.
};

}  // namespace

Status ExchangeEntries(const v1::Command& command, v1::TreeJobRecord& job,
                       MetadataTransaction& txn) {
  return EntryExchange(command, job, txn).Run();
}

}  // namespace cairn
