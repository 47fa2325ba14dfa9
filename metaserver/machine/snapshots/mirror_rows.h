// The rows of mirrors, and the step that changes them (decision 0069). Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

struct Mirror {
  InodeId directory;
  std::string name;
  v1::MirrorRow row;
};

// The message says what is wrong with the name.
Status CheckMirrorName(std::string_view name);

// Returns kNotFound if the directory has no such mirror.
Result<Mirror> LoadMirror(const ReadView& view, InodeId directory, const std::string& name);
// Returns the mirrors of one directory, or of all if that is 0. A removed directory keeps its
// mirrors, so that health goes on warning about them.
Result<std::vector<Mirror>> FindMirrors(const ReadView& view, InodeId directory = InodeId());
// Returns the snapshots that the mirror holds or is taking, the oldest first.
Result<std::vector<v1::SnapshotRow>> FindHeldSnapshots(const ReadView& view, const Mirror& mirror);

// Fails unless a snapshot with this origin has a mirror that may hold one more.
Status CheckMirrorMayTake(const ReadView& view, InodeId directory,
                          const v1::SnapshotOrigin& origin);
// A mirror that holds snapshots cannot be removed (kBusy).
Status RunMirrorStep(const v1::SnapshotCommand::Step& step, const v1::Time& now,
                     MetadataTransaction& txn);

}  // namespace cairn
