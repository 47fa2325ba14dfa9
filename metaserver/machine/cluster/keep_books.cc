// The count goes through four kinds of rows in the order of their keys. It drops the sums of owners
// and of trees, notes the names in directories, and then adds the inodes up (decision 0045).
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "metaserver/machine/cluster/operations.h"
#include "metaserver/machine/feed/feed_writer.h"
#include "metaserver/machine/rows/add_event.h"
#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/usage/sums.h"

namespace cairn {
namespace {

using CountedRows = std::vector<std::pair<std::string, std::string>>;

// Returns the kind of rows that follows, or nothing after the last.
std::string_view NextKindToCount(std::string_view kind, const v1::Books& books) {
  if (kind == schema::kOwnerSumsPrefix) return schema::kTreeSumsPrefix;
  if (kind == schema::kTreeSumsPrefix && !books.has_names()) return schema::kDentryPrefix;
  return kind == schema::kInodePrefix ? "" : schema::kInodePrefix;
}

// A row that does not parse is passed over, as by every other change of the books.
void CountRows(std::string_view kind, const CountedRows& rows, MetadataTransaction& txn) {
  DirectoryTable directories(txn);
  SumKeeper sums(txn, directories);
  v1::DentryRecord entry;
  v1::InodeRecord inode;
  for (const auto& [key, value] : rows) {
    const InodeId id = schema::KeyInode(key);
    if (kind == schema::kDentryPrefix) {
      if (entry.ParseFromString(value)) AdoptName(id, entry, txn);
    } else if (kind == schema::kInodePrefix) {
      if (inode.ParseFromString(value)) sums.Count(id, SummaryOf(inode));
    } else {
      txn.Erase(key);
    }
  }
  sums.Finish();
}

void AddCountedEvent(const v1::Time& time, MetadataTransaction& txn) {
  const std::string text = fmt::format(
      fmt::runtime(EventWording(
          txn, "{} inodes are counted, so 'cairn du' answers at once",
          "initial scan of {} inodes finished; usage totals are available in 'cairn du'")),
      txn.state().inode_count());
  AddEvent(MakeEvent("info", "FILES_COUNTED", "cluster", text), time, txn);
}

Status GoOnCounting(size_t most_rows, const v1::Time& time, MetadataTransaction& txn) {
  v1::Books& books = *txn.mutable_state().mutable_books();
  while (most_rows > 0 && !books.next_key().empty()) {
    const std::string kind = books.next_key().substr(0, 1);
    std::string next_key(NextKindToCount(kind, books));
    CountedRows rows;
    const auto add = [&](std::string_view key, std::string_view value) {
      if (rows.size() == most_rows) {
        next_key = key;
        return false;
      }
      rows.emplace_back(key, value);
      return true;
    };
    RETURN_IF_ERROR(txn.Scan(kind, books.next_key(), add));
    CountRows(kind, rows, txn);
    most_rows -= rows.size();
    if (kind >= schema::kDentryPrefix) books.set_counted_rows(books.counted_rows() + rows.size());
    books.set_next_key(std::move(next_key));
    if (books.next_key().starts_with(schema::kInodePrefix)) books.set_has_names(true);
    if (books.next_key().empty()) AddCountedEvent(time, txn);
  }
  return OkStatus();
}

}  // namespace

Result<v1::Outcome> KeepBooks(const v1::Command& command, MetadataTransaction& txn) {
  const v1::KeepBooksCommand& keep = command.keep_books();
  const bool opens = !txn.state().has_books();
  v1::Books& books = *txn.mutable_state().mutable_books();
  if (opens) {
    books.set_revision(1);  // It stands for all that has happened before.
    books.set_feed_floor(1);
  }
  if (opens || (keep.recount() && books.has_names())) {
    books.set_next_key(std::string(schema::kOwnerSumsPrefix));
    books.set_counted_rows(books.has_names() ? txn.state().inode_count() : 0);
  }
  if (keep.has_feed_limit()) books.set_feed_limit(keep.feed_limit());
  if (keep.has_cut_feed_bytes()) CutFeed(keep.cut_feed_bytes(), txn);
  RETURN_IF_ERROR(GoOnCounting(keep.count_rows(), command.time(), txn));
  return v1::Outcome();
}

}  // namespace cairn
