// The way from an inode to its names. Nearly every inode has one, and holds it in its own row.
// Each further name has a row.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "namespace/rows/transaction.h"

namespace cairn {

struct InodeName {
  InodeId directory;
  std::string name;
};

// Returns the first names that have rows. An error of the store ends the list.
std::vector<InodeName> FindNameRows(const ReadView& view, InodeId inode, size_t most);

// Returns the directories in which a file has a name. Some may be listed twice.
Result<std::vector<InodeId>> FindAllParents(const ReadView& view, const v1::InodeRecord& file);

// Adds and erases the rows of the names that have changed. A file with very many names may have
// lost the last parent that its row knew. It gets one again, in `changes` too.
void FollowNames(ChangeSet& changes, MetadataTransaction& txn);

// Notes a name that is older than the books.
void AdoptName(InodeId directory, const v1::DentryRecord& entry, MetadataTransaction& txn);

// These return how the inode was before and after all of the changes, or null if it had no row.
const InodeSummary* SummaryBefore(const ChangeSet& changes, InodeId inode);
const InodeSummary* SummaryAfter(const ChangeSet& changes, InodeId inode);

}  // namespace cairn
