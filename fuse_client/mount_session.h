// One mounted FUSE session: from the kernel's first word to its last.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/handover.pb.h"
#include "client/file_system.h"
#include "common/status.h"
#include "fuse_client/crashed_mount.h"
#include "fuse_client/mount_end.h"
#include "fuse_client/request_meter.h"
#include "fuse_client/squash.h"
#include "monitoring/diagnostics.h"

namespace cairn::fuse {

// A mount that a predecessor has served.
struct Takeover {
  v1::MountHandover saved;
  std::vector<OpenFilePtr> files;
  // If the predecessor has crashed, `saved` has only the launch, the connection and the failure.
  std::optional<CrashedMount> crashed{};
};

struct SessionOptions {
  std::string source;  // shown by mount(8) and df(1); tells one cluster's mounts from another's
  std::string mount_point;
  std::vector<std::string> kernel_options;
  std::function<void()>
      on_answering;  // called once the kernel has been answered for the first time
  InodeId root = kRootInode;  // the directory that is mounted
  Squash squash;
  Duration timeout = std::chrono::seconds(60);  // for writing back, when a program asks for that
  RequestMeter* meter = nullptr;                // may be null
  MountEnd* end = nullptr;                      // may be null
  bool hard = false;
  bool allows_commands = true;
  Diagnostics* diagnostics = nullptr;  // If it is set, so is the meter.
  const v1::MountLaunch* launch = nullptr;  // Without it the mount cannot be upgraded.
  RecordStore* records = nullptr;           // Those of `files`. If null, a crash ends the mount.
  // If set, that mount is served in place of a new one, and `on_answering` is not called.
  // It is emptied once the mount is taken over.
  Takeover* takeover = nullptr;
};

// Mounts, serves until unmounted or told by SIGTERM or SIGINT, unmounts. Callbacks run on libfuse's
// own threads, as many as there are calls that wait. An error says why the mount could not be made
// or, kUnavailable, that it was made and did not answer. On return the caller can write back what
// is buffered: a signal ends that only as EndOnNextSignal() says.
Status ServeMount(MountedFileSystem& files, const SessionOptions& options);

}  // namespace cairn::fuse
