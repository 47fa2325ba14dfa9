// Copies and compares the bytes of regular files.
#pragma once

#include <cstdint>
#include <functional>

#include "cli/copy/byte_ranges.h"
#include "cli/copy/node.h"

namespace cairn::copying {

// Gets each range once it is finished, and how many bytes of the source were read for it. An error
// ends the operation.
using OnRange = std::function<Status(Range, uint64_t read_bytes)>;

// Holes of a sparse source stay holes. Unless it `overwrites` data, the target must have a hole in
// the range, or the same bytes as the source.
Status CopyRange(const Node& source, const Node& target, Range range, bool overwrites,
                 const OnRange& on_range);

// Returns whether CopyRange() has failed to read, and so has written only what it has reported.
bool IsSourceFailure(const Status& failure);

// Fills a new file on the same Cairn mount, which shares the blocks if it can.
Status CloneFile(const Node& source, const Node& target);

// Reads all bytes of both files, also those of holes, after dropping their cached pages.
Result<bool> HasSameBytes(const Node& source, const Node& target, const OnRange& on_range);
// The same for a range that both files have. It may read from the page cache.
Result<bool> HasSameRange(const Node& source, const Node& target, Range range,
                          const OnRange& on_range);
// Also accepts zeros in the target, which are what a lost write leaves.
Result<bool> HasSameRangeOrZeros(const Node& source, const Node& target, Range range);

// Takes one file in two Cairn snapshots, and returns ranges outside of which they are equal once
// the older one has the size of the newer one. It reads no data.
Result<ByteRanges> FindChangedRanges(const Node& older, const Node& newer);

// A store to a dirty mapped page changes no time, so a later copy would miss it. This starts the
// writeback of a recently changed file, after which the next store does change its times.
void CleanMappedPages(const Node& file);

}  // namespace cairn::copying
