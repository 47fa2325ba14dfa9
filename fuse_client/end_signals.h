// SIGTERM, SIGINT and SIGHUP, which end a mount. The first ends it in order: calls under way are
// answered, the mount goes, what is buffered is written back. One more means that somebody will not
// wait for that: the process ends at once, and what it had not written back is lost. A SIGHUP never
// means that.
#pragma once

#include <string>

struct fuse_session;

namespace cairn::fuse {

// The first signal ends `session`, which serves `mount_point`; the next one ends the process, and
// the mount is taken away behind it. Called on the thread that serves, one session at a time.
// With an eventfd, the first signal only writes to that, and its reader ends the session.
void EndOnSignal(fuse_session* session, const std::string& mount_point, int event_descriptor = -1);

// Where the kernel is told to end the connection: the process that ends does that first.
void AbortOnNextSignal(const std::string& file);

// The session is over and unmounted. If no signal ended it, one is passed over from now on: whoever
// unmounts and tells the process to end means no more than that.
void EndOnNextSignal();

// Ends the process at once, as the next signal would. Any thread may call it.
[[noreturn]] void EndProcess(int exit_code);

}  // namespace cairn::fuse
