// The two commands of mounts that work with layers: a clone, and the Extend that prepares its file
// for writing (decision 0049). Pure.
#pragma once

#include <cstdint>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Returns kNotSupported with the reason.
Status MustBeCopied(std::string_view reason);
// Returns that error unless the target could come to show so many bytes of the source, once that is
// cold. Both records come from `view`.
Status CheckCloneable(const ReadView& view, const v1::InodeRecord& source,
                      const v1::InodeRecord& target, uint64_t length);

Result<v1::Outcome> CloneFile(const v1::Command& command, MetadataTransaction& txn);

// An Extend that a mount has queued does not prepare, because the mount has computed the generation
// and the version of the file by itself.
Result<v1::Outcome> ExtendAndPrepare(const v1::Command& command, MetadataTransaction& txn);

}  // namespace cairn
