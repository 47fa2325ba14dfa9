// A depth-first walk over the names below a directory, which can stop anywhere and go on later.
// Pure. A directory that is moved in between may be missed or visited twice, as by du(1).
#pragma once

#include "cairn/v1/monitoring.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/status.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

// The stack must fit into a message.
inline constexpr int kMaxWalkDepth = 4096;
inline constexpr int kEntriesPerTreePage = 20000;

// The directories from the top to the one that is being read. It is empty when the walk has ended.
using WalkStack = google::protobuf::RepeatedPtrField<v1::WalkPosition>;

class TreeVisitor {
 public:
  virtual ~TreeVisitor() = default;

  // The entry is no directory, and lies in the last directory of the stack.
  virtual Status VisitFile(const v1::DentryRecord& entry) = 0;
  // A directory has just been put on the stack. Returns false to leave it out.
  virtual Result<bool> EnterDirectory() = 0;
  // Ends the page early. A few more files may be visited before this is asked again.
  virtual bool IsFull() const { return false; }
};

// Visits at most `max_entries` entries, and leaves `stack` where the next page begins.
// kNotFound or kNotDirectory: the top is none. kInvalidArgument: the stack is empty.
Status WalkTree(const ReadView& view, int max_entries, WalkStack& stack, TreeVisitor& visitor);

}  // namespace cairn
