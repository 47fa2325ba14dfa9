#include "metaserver/machine/feed/feed_writer.h"

#include <sys/stat.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/cluster_version.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/name_rows.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

constexpr size_t kMostBlocksCut = 4096;
// A full feed loses this share at once, so that few commands have to look for its oldest blocks.
constexpr uint64_t kCutsPerLimit = 1024;

// An inode that is gone is told as it was.
InodeSummary LastSummary(const ChangeSet& changes, InodeId inode) {
  const InodeSummary* summary = SummaryAfter(changes, inode);
  if (summary == nullptr) summary = SummaryBefore(changes, inode);
  return summary == nullptr ? InodeSummary() : *summary;
}

// A new file is complete if it is a clone, and a new directory is only about to be filled.
bool IsComplete(const ChangeSet& changes, InodeId inode, const MetadataTransaction& txn) {
  if (txn.state().cluster_version() < kSharedHostsClusterVersion) return false;
  const uint32_t mode = LastSummary(changes, inode).mode;
  if (S_ISDIR(mode)) return SummaryBefore(changes, inode) != nullptr;
  const bool is_opened =
      std::ranges::count(changes.uses, FileUse::Kind::kBeganWriting, &FileUse::kind) > 0;
  return S_ISREG(mode) && !is_opened && !HasWriter(txn, inode).value_or(true);
}

}  // namespace

void CutFeed(uint64_t bytes, MetadataTransaction& txn) {
  v1::Books& books = *txn.mutable_state().mutable_books();
  if (books.feed_floor() == books.revision()) return;
  std::vector<uint64_t> blocks;
  uint64_t cut = 0;
  const auto add = [&](std::string_view key, std::string_view row) {
    blocks.push_back(schema::KeyNumber(key.substr(1)));
    cut += key.size() + row.size();
    return cut < bytes && blocks.size() < kMostBlocksCut && blocks.back() < books.revision();
  };
  // The scan begins behind the tombstones of earlier cuts. The transaction remembers an error.
  (void)txn.Scan(schema::kFeedPrefix, schema::FeedKey(books.feed_floor() + 1), add).ok();
  for (const uint64_t block : blocks) txn.Erase(schema::FeedKey(block));
  if (!blocks.empty()) books.set_feed_floor(blocks.back());
  books.set_feed_bytes(books.feed_bytes() - std::min(cut, books.feed_bytes()));
}

void RestartFeed(const v1::Time& time, v1::Books& books) {
  const auto microseconds = static_cast<uint64_t>(std::max<int64_t>(time.seconds(), 0)) * 1'000'000;
  books.set_revision(std::max(books.revision() + 1, microseconds));
  books.set_feed_floor(books.revision());
  books.clear_feed_bytes();
}

void FeedWriter::Follow(const ChangeSet& changes) {
  FollowNames(changes);
  for (const InodeEvent& event : changes.events) {
    const int events_before = block_.events_size();
    FollowEvent(event);
    const InodeSummary* before = SummaryBefore(changes, event.inode);
    if (before != nullptr) NoteWiderAccess(*before, event, events_before);
  }
}

// `cp -a` and `install` write in private and then set the mode, which is when others see an
// arrival.
void FeedWriter::NoteWiderAccess(const InodeSummary& before, const InodeEvent& event, int first) {
  const InodeSummary& now = event.summary;
  const bool is_directory = S_ISDIR(now.mode);
  const bool is_wider = (now.mode & ~before.mode & (is_directory ? 0555 : 0444)) != 0 ||
                        now.uid != before.uid || now.gid != before.gid ||
                        now.access_acl != before.access_acl;
  if (!is_wider || txn_.state().cluster_version() < kSharedHostsClusterVersion) return;
  const bool may_arrive = is_directory
                              ? !IsEmptyDirectory(txn_, event.inode).value_or(true)
                              : S_ISREG(now.mode) && !HasWriter(txn_, event.inode).value_or(true);
  for (int i = first; may_arrive && i < block_.events_size(); ++i) {
    v1::Attributes& earlier = *block_.mutable_events(i)->mutable_earlier_rights();
    earlier.set_mode(before.mode);
    earlier.set_uid(before.uid);
    earlier.set_gid(before.gid);
    earlier.set_access_acl(before.access_acl);
    if (is_directory) Describe(event.inode, *block_.mutable_events(i));
  }
}

void FeedWriter::FollowNames(const ChangeSet& changes) {
  const auto& added = changes.added_names;
  const auto& removed = changes.removed_names;
  if (added.empty() && removed.empty()) return;
  const NameChange& name = added.empty() ? removed.front() : added.front();
  v1::ChangeKind kind = added.size() > 1 ? v1::CHANGE_EXCHANGED : v1::CHANGE_RENAMED;
  if (added.empty()) kind = v1::CHANGE_REMOVED;
  if (removed.empty()) kind = v1::CHANGE_CREATED;
  v1::FeedEvent& event =
      Add(kind, name.directory, name.name, name.inode, LastSummary(changes, name.inode));
  if (!added.empty()) event.set_is_complete(IsComplete(changes, name.inode, txn_));
  if (added.empty() || removed.empty()) return;
  for (const NameChange& old : removed) {
    if (old.inode == name.inode) {
      event.set_old_directory(old.directory.value);
      event.set_old_name(old.name);
      Describe(old.directory, event);
    } else {
      const InodeSummary other = LastSummary(changes, old.inode);
      event.set_other_inode(old.inode.value);
      const bool arrives = kind == v1::CHANGE_EXCHANGED && IsComplete(changes, old.inode, txn_);
      event.set_other_mode(other.mode | (arrives ? kOtherIsCompleteBit : 0));
      event.set_other_size(other.size_bytes);
    }
  }
  for (const NameChange& moved : added) Update(moved.inode, event);
}

void FeedWriter::FollowEvent(const InodeEvent& event) {
  const InodeSummary& inode = event.summary;
  // A put gives the file its name and reports it as written, which is one arrival.
  if (event.kind == v1::CHANGE_WRITTEN && !block_.events().empty()) {
    v1::FeedEvent& previous = *block_.mutable_events()->rbegin();
    if (previous.inode() == event.inode.value) previous.clear_is_complete();
  }
  // The close of a file that a put has moved into place may follow, and is reported too.
  const bool is_complete = event.kind == v1::CHANGE_WRITTEN &&
                           txn_.state().cluster_version() >= kSharedHostsClusterVersion &&
                           !HasWriter(txn_, event.inode).value_or(false);
  const auto add = [&](InodeId directory, const std::string& name) {
    v1::FeedEvent& added = Add(event.kind, directory, name, event.inode, inode);
    added.set_is_complete(is_complete);
    Update(event.inode, added);
  };
  if (event.inode == kRootInode) return add(InodeId(), "");
  if (inode.holds_name) add(inode.parent, event.name);
  const size_t names = S_ISDIR(inode.mode) ? 1 : std::min<size_t>(inode.links, kMostNamesTold);
  const size_t rows = names - std::min<size_t>(names, inode.holds_name ? 1 : 0);
  for (const InodeName& name : FindNameRows(txn_, event.inode, rows)) {
    add(name.directory, name.name);
  }
}

v1::FeedEvent& FeedWriter::Add(v1::ChangeKind kind, InodeId directory, const std::string& name,
                               InodeId inode, const InodeSummary& summary) {
  v1::FeedEvent& event = *block_.add_events();
  event.set_kind(kind);
  event.set_directory(directory.value);
  event.set_name(name);
  event.set_inode(inode.value);
  event.set_mode(summary.mode);
  event.set_size(summary.size_bytes);
  Describe(directory, event);
  return event;
}

void FeedWriter::Describe(InodeId directory, v1::FeedEvent& event) {
  for (InodeId at = directory; at != InodeId() && described_.insert(at).second;) {
    const v1::FeedDirectory* entry = directories_.Find(at);
    if (entry == nullptr) return;
    *event.add_directories() = *entry;
    at = InodeId(entry->parent());
  }
}

void FeedWriter::Update(InodeId inode, v1::FeedEvent& event) {
  if (described_.erase(inode) > 0) Describe(inode, event);
}

void FeedWriter::Finish(const v1::Time& time) {
  if (block_.events().empty()) return;
  *block_.mutable_time() = time;
  v1::Books& books = *txn_.mutable_state().mutable_books();
  std::string row = block_.SerializeAsString();
  const uint64_t last = books.revision() + static_cast<uint64_t>(block_.events_size());
  std::string key = schema::FeedKey(last);
  const uint64_t bytes = key.size() + row.size();
  const uint64_t limit = FeedLimitOf(books);
  // The new block itself is always kept, so a reader that is level with the feed gets it.
  if (books.feed_bytes() + bytes > limit) {
    CutFeed(books.feed_bytes() + bytes - limit + limit / kCutsPerLimit, txn_);
  }
  txn_.PutBytes(std::move(key), std::move(row));
  books.set_revision(last);
  books.set_feed_bytes(books.feed_bytes() + bytes);
}

}  // namespace cairn
