// Says whose bytes a layer holds: those of files, of snapshots or of the trash. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/records.pb.h"
#include "metaserver/machine/rows/layer_rows.h"

namespace cairn {

inline constexpr size_t kMostPathBytes = 255;

// Returns the users of the layer and of all above it that are no layers themselves, the live files
// first. It gives up after a few thousand rows. The top layer of a file has that file.
Result<std::vector<LayerUser>> FindLayerHolders(const ReadView& view, InodeId layer);

// Returns the row through which a file, a snapshot or the trash uses a layer, if it exists.
Result<std::optional<v1::InodeRecord>> FindHoldingRow(const ReadView& view, const LayerUser& user);

// Returns, for example, "/home/a", "/home/.snapshots/monday/a" or "/home/a (in the trash)". What is
// not found of the path, or does not fit, becomes "...". `view` must be a PastView for snapshots.
std::string PathOfHolder(const ReadView& view, const LayerUser& user);

// Returns the numbers under which the chunks of a file are stored, the highest layer first.
Result<std::vector<InodeId>> FindLayersOfFile(const ReadView& view, InodeId inode,
                                              const v1::FileMap& file);

}  // namespace cairn
