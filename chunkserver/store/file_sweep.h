// Sets aside the data files that have no row. A crash leaves one between the first data of a chunk
// and its first index batch, or between the removal of the rows and that of the file. The index may
// also have lost the row, which does not always show, so no file is deleted on its word.
//
// Finding them takes a look at every file. A store with sum rows does that while it serves
// (decision 0042).
#pragma once

#include "chunkserver/store/salvage.h"
#include "chunkserver/store/store_parts.h"

namespace cairn {

// Sweeps all folders now, or notes that they are to be swept. `in_order`: the store was closed, and
// nothing is damaged. REQUIRES: nobody uses the store yet.
Status BeginSweep(StoreParts& parts, bool in_order, Salvage& salvage);
// Sweeps the next few folders, if any are left. Only one thread at a time may call this.
Status SweepSomeFolders(StoreParts& parts);
// Keeps a new chunk from taking over a file that the sweep has not reached yet.
// REQUIRES: the chunk's lock is held exclusively, and it has no row.
Status SweepBeforeCreation(StoreParts& parts, Chunk& chunk);

}  // namespace cairn
