// The moves of names with which a job publishes its result. Each is a change of its own. Pure.
#pragma once

#include <string>
#include <vector>

#include "cairn/v1/job_records.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Returns a name for what is replaced. It is free in the target's directory and in the hidden top.
Result<std::string> FindKeptName(const v1::TreeJobRecord& job, const ReadView& view);

struct EntryPlace {
  InodeId directory;
  std::string name;
};

// Creates a directory that guards its entries as `directory` does.
Result<InodeId> MakeKeptDirectory(const v1::InodeRecord& directory, const EntryPlace& place,
                                  const v1::Time& now, const v1::TreeJobRecord& job,
                                  MetadataTransaction& txn,
                                  std::vector<v1::XattrRecord> xattrs = {});

// The caller needs the permissions for rename(2). REQUIRES: the new name is free.
Status MoveAside(const v1::Caller& caller, InodeId parent, const v1::DentryRecord& entry,
                 const EntryPlace& to, const v1::Time& now, MetadataTransaction& txn);

// The feed reports one new name, whatever lies below it.
Status ShowUnder(InodeId directory, const std::string& name, v1::InodeRecord& inode,
                 const v1::Time& now, MetadataTransaction& txn);
// Moves an entry out of a hidden directory, which the caller then stores or removes.
Status ShowEntry(v1::InodeRecord& hidden, const v1::DentryRecord& entry, InodeId directory,
                 const v1::Time& now, MetadataTransaction& txn);

// Returns whether one of the jobs so far may have set a directory's entries aside under this name.
bool IsNameOfReplacedTree(std::string_view name, uint64_t last_job);

}  // namespace cairn
