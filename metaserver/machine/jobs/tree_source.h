// What a job copies. A source lives for one command, and all that it must remember for the next one
// is in the strings that it hands out. Pure.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/job_records.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

struct SourceEntry {
  std::string name;  // The top needs none.
  // A regular file must suit ShareBytes(), and so be cold. Two entries with one inode number become
  // two names of one file, if `links` is above 1 in both.
  v1::InodeRecord inode;
  std::vector<v1::XattrRecord> xattrs;
  std::string place;  // List() gets this for a directory.
  std::string next;   // List() goes on after this entry with this cursor.
  InodeId survivor;   // A live file with the same contents, to which the name may be linked again.
  std::optional<v1::QuotaRecord> quota;
  std::optional<v1::QueueRecord> queue;
};

// Returns about how much its rows take.
size_t BytesOf(const SourceEntry& entry);

struct SourcePage {
  std::vector<SourceEntry> entries;
  // It is empty if the directory has no more. A page without entries may have one.
  std::string next;
};

// An error fails the job, and its message is shown to the user.
class TreeSource {
 public:
  virtual ~TreeSource() = default;

  virtual Result<SourceEntry> Top() = 0;
  // The cursor of the first page is empty. No name may come twice in a directory. The job may use
  // only the first entries of a page.
  virtual Result<SourcePage> List(std::string_view place, std::string_view cursor, size_t most) = 0;
  // Tells which new inode an entry has become.
  virtual void NoteCopy(const SourceEntry&, InodeId /*copy*/, MetadataTransaction&) {}
  // Once the result has appeared, this is called in command after command until it returns true.
  // Each call may change about a thousand rows. `cursor` is empty at first, and is kept. If the top
  // is no directory, the first call is the only one.
  virtual Result<bool> AfterAppearing(std::string& /*cursor*/, MetadataTransaction&) {
    return true;
  }
};

// `view` must outlive the source. It is the transaction of the command, or a view of the leader.
Result<std::unique_ptr<TreeSource>> OpenTreeSource(const v1::TreeJobRecord& job,
                                                   const ReadView& view);

}  // namespace cairn
