// The commands that take a job from its start to its end (decision 0051). Pure.
//
//   kind     in state           what it does
//   START                       It writes the row. All but a directory is copied and named at once.
//   BUILD    WAITING, BUILDING  It copies some inodes. A live source must have its snapshot.
//   PUBLISH  BUILT              It names the result. FindInodesAtTarget() must be recalled.
//   FAIL     any of these       It notes the cause.
//   CLEAN    CLEANING           It removes some of what is left. The snapshot must be removed.
#pragma once

#include <cstddef>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

inline constexpr size_t kMostTreeJobsOfUser = 8;
// Root may start so many more when the others have all of these.
inline constexpr size_t kMostTreeJobs = 128;

// A command that does not suit the state fails with kBusy, and FAIL with kNotFound. So does START,
// with kBusy, for a live file that is not cold.
Result<v1::Outcome> RunTreeJobCommand(const v1::Command& command, MetadataTransaction& txn);

// Returns whether it needs room, in the quotas and on the metaservers.
inline bool AddsInodes(const v1::TreeJobCommand& step) {
  return step.kind() == v1::TreeJobCommand::START || step.kind() == v1::TreeJobCommand::BUILD ||
         step.kind() == v1::TreeJobCommand::PUBLISH;
}

}  // namespace cairn
