// The things that a mirror does. Each prints its result. A returned exit code other than 0 has been
// explained and recorded, and an error has not.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/copy/copy_order.h"
#include "cli/mirror/admission.h"
#include "cli/output/output.h"

namespace cairn::mirroring {

// Runs the command in a new snapshot that has a fixed path and stable inode numbers. Returns its
// exit code.
Result<ExitCode> RunBackupCommand(const Mirror& mirror, const std::vector<std::string>& words,
                                  const Console& console);

struct PassOptions {
  std::string target;
  copying::CopyTuning tuning;
  std::optional<std::string> keep;  // Otherwise the target's retention stays.
  std::string then_command;
  bool rolls_back = false;
  bool json = false;
};
// Finishes an interrupted pass, and then copies a new snapshot.
Result<ExitCode> RunPass(const Mirror& mirror, const PassOptions& options, const Console& console);
// Lists how the target differs from the live directory.
Result<ExitCode> PreviewPass(const Mirror& mirror, const PassOptions& options,
                             const Console& console);

struct VerifyOptions {
  std::string target;
  copying::CopyTuning tuning;
  uint32_t part = 1;  // The bytes of this one of `parts` equal shares of the files are compared.
  uint32_t parts = 1;
  bool repairs = false;
  bool json = false;
};
Result<ExitCode> VerifyTarget(const Mirror& mirror, const VerifyOptions& options,
                              const Console& console);
// Verifies the next thirtieth, if a day has passed since the last one.
Result<ExitCode> VerifyIfDue(const Mirror& mirror, const PassOptions& options,
                             const Console& console);

struct PromoteOptions {
  std::string target;
  copying::CopyTuning tuning;
  bool force = false;
  bool json = false;
};
Result<ExitCode> PromoteTarget(const PromoteOptions& options, const Console& console);

}  // namespace cairn::mirroring
