// The parent process that keeps a mount's connection to the kernel open, and starts another worker
// when one crashes (decision 0073). It carries no request and does not read the mount's state, so
// it needs no upgrade.
#pragma once

#include <optional>
#include <string>

#include "common/descriptor.h"
#include "common/status.h"

namespace cairn::fuse {

// Forks, and returns only in the worker. The keeper passes on the signals that end a mount, and
// exits as its last worker does. With `is_detached` it closes the standard streams.
// REQUIRES: no other thread exists.
Status StartKeeper(char** arguments, bool is_detached, int descriptor_to_close);

// In a worker. These do nothing if there is no keeper.

// Until its main thread calls this, the worker dies with the keeper.
void OutliveKeeper();
// From now on, the keeper answers a crash by running this program with this state.
void EntrustToKeeper(int connection, int state, const std::string& abort_file);
// The keeper closes its descriptor of the connection. A later crash is still reported.
void DismissKeeper();

struct Crash {
  int signal = 0;
  int connection = -1;  // libfuse closes it. It is -1 if the mount has ended.
  Descriptor state;
  bool has_given_up = false;  // The keeper has ended the mount, because it keeps crashing.
};
// Returns what the keeper has passed on, if this process follows a crash. The signals that end a
// mount are blocked then. Call it before any thread exists.
std::optional<Crash> ReceiveCrash();
// Returns whether the mount was told to end, or has been unmounted.
bool IsEndDue(const Crash& crash);

}  // namespace cairn::fuse
