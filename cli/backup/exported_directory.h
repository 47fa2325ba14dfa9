// The backup that the program cairn-metaserver makes from a stopped metaserver's directory.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "cairn/v1/backup.pb.h"
#include "cli/output/output.h"
#include "common/descriptor.h"
#include "common/status.h"

namespace cairn {

// The records lie in a file without a name, which goes with the object. Thread-compatible.
class ExportedDirectory {
 public:
  // Runs the program and waits for it. Its refusal is returned in its own words.
  static Result<ExportedDirectory> Make(const std::string& directory, const Console& console,
                                        bool json);

  const v1::SnapshotHeader& header() const { return header_; }
  uint64_t records() const { return records_; }
  // Gives `visit` each record and its position.
  Status Read(const std::function<Status(uint64_t, const v1::SnapshotRecord&)>& visit) const;

 private:
  explicit ExportedDirectory(Descriptor file) : file_(std::move(file)) {}

  Descriptor file_;
  v1::SnapshotHeader header_;
  uint64_t records_ = 0;
};

}  // namespace cairn
