// What is mounted and how: the source and the words after -o, as mount(8) passes them.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "client/file_system.h"
#include "common/logging.h"
#include "common/status.h"
#include "fuse_client/squash.h"
#include "rpc/tls.h"

namespace cairn {

struct MountArguments {
  MountOptions mount;              // without tls and mount_point
  fuse::Squash squash;
  TlsFiles tls;
  LogOptions log;
  Address metrics;                 // -o metrics=; empty: no HTTP port
  std::vector<std::string> kernel; // for the kernel and libfuse: "allow_other", "ro", ...
  bool only_owner = false;         // -o no_allow_other
  bool allows_commands = true;     // -o no_commands clears it
  bool remount = false;            // only `kernel` is meant
  bool netdev = false;             // -o _netdev: mount(8) itself puts the mount into utab
};

// `source` is HOST[:PORT][,HOST[:PORT]...][:/DIRECTORY], a server may be unix:/PATH; `options` the
// comma-separated words, where '-' and '_' are the same and of two that contradict each other the
// later one counts. In both, "\," is a comma within a word and "\\" a backslash.
// Words that mount(8) and fstab use for themselves (_netdev, nofail, x-...) are passed over.
// kInvalidArgument names the word that is unknown, unless `sloppy`, or has a bad value.
Result<MountArguments> ParseMountArguments(std::string_view source, std::string_view options,
                                           bool sloppy = false);

// Relative paths of certificates and of the log are meant from `directory`.
void ResolvePaths(MountArguments& arguments, const std::filesystem::path& directory);

// Who may use the mount, and what may be done with its files, depends on who mounts. Root's own is
// for all users, with set-id bits and devices as on a disk, unless the options say otherwise. That
// of another user is for that user; kPermission: allow_other needs a word in `fuse_conf`, and it is
// not there.
Status CompleteFor(uint32_t user, const std::string& fuse_conf, MountArguments& arguments);

}  // namespace cairn
