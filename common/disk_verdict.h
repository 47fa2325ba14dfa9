// What becomes of a data directory whose stores have ended on an error: it pauses, or it is marked
// as failed (decision 0031). Both kinds of server decide that here.
#pragma once

#include "common/data_directory.h"
#include "common/shortage_watch.h"
#include "common/status.h"

namespace cairn {

struct DiskVerdict {
  // kShortage: the stores are to be opened again. kDiskFailed: they are not.
  Status cause;
  // If this is an error, the next start would not know what it must. Ask again before that start.
  Status recorded;
};

// Decides, and leaves in `directory` what its next start has to know. `watch` is the file layer of
// the stores that met `failure`. Calling it again does no harm.
DiskVerdict RecordDiskFailure(DataDirectory& directory, const ShortageWatch& watch,
                              const Status& failure);

}  // namespace cairn
