// Lets a server begin anew in its own process, so that it needs no service manager for that.
#pragma once

namespace cairn {

// Replaces this process by a new start of its program with `argv`, from any thread. To its files
// and peers that is a kill and a start. It waits until the process is a second old, so that a
// cause that stays does not keep a processor busy. If the program cannot be run, the process exits.
[[noreturn]] void RestartProcess(char** argv);

}  // namespace cairn
