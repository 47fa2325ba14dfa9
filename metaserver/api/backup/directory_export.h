// Makes a backup from the directory of a stopped metaserver (decision 0033). It is what
// `cairn-metaserver --export` does for `cairn meta rebuild`.
#pragma once

#include <functional>
#include <string>

#include "cairn/v1/backup.pb.h"
#include "common/status.h"

namespace cairn {

using BackupSink = std::function<Status(const v1::SnapshotRecord&)>;

// Gives `sink` the records of a backup of the state and of the whole log, committed or not. The
// same directory always gives the same records. It is only read: the work is done on a copy in
// `scratch`, an empty directory that the caller removes. A damaged log is used as far as it is
// sound, and the header says so.
// kInUse: its metaserver runs. kInvalidArgument: it is not a metaserver's directory, or holds no
// cluster in service. kWrongCluster: it is retired. kCorruption: its rows are damaged.
Status ExportDirectory(const std::string& directory, const std::string& scratch,
                       const BackupSink& sink);

// The same with a scratch directory of its own in $TMPDIR. Each record is written to `descriptor`
// behind its length, as protobuf's SerializeDelimitedToFileDescriptor does.
Status ExportDirectoryTo(const std::string& directory, int descriptor);

}  // namespace cairn
