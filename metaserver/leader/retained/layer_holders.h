// Says whose bytes a layer holds: those of files, of snapshots or of the trash. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/records.pb.h"
#include "metaserver/machine/rows/layer_rows.h"

namespace cairn {

inline constexpr size_t kMostPathBytes = 255;

// Returns the users of the layer and of all above it that are no layers themselves, the live files
// first. It gives up after `most_rows`. The top layer of a file has that file.
Result<std::vector<LayerUser>> FindLayerHolders(const ReadView& view, InodeId layer,
                                                size_t most_rows = 4000);

// A snapshot has no row of its own for an unchanged file. Returns the live file's number in the
// newest snapshot of each ancestor, if it is unchanged there. `view` must be a PastView.
Result<std::vector<InodeId>> FindUnchangedInSnapshots(const ReadView& view, InodeId file);

// Returns the trees that the directory has left, and whose snapshots still show it, each with the
// era of the newest such snapshot.
Result<std::map<InodeId, uint64_t>> FindFormerTrees(const ReadView& view, InodeId directory);

// Returns the row through which a file, a snapshot or the trash uses a layer, if it exists.
Result<std::optional<v1::InodeRecord>> FindHoldingRow(const ReadView& view, const LayerUser& user);

// Returns, for example, "/home/a", "/home/.snapshots/monday/a" or "/home/a (in the trash)". What is
// not found of the path, or does not fit, becomes "...". `view` must be a PastView for snapshots.
std::string PathOfHolder(const ReadView& view, const LayerUser& user);

// Returns the numbers under which the chunks of a file are stored, the highest layer first.
Result<std::vector<InodeId>> FindLayersOfFile(const ReadView& view, InodeId inode,
                                              const v1::FileMap& file);

}  // namespace cairn
