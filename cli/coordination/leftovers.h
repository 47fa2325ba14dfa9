// Tells a command's filters, as in `tee >(gzip >out)`, from the other processes that outlive it. A
// filter ends by itself, and its output is a part of the command's.
#pragma once

#include <sys/types.h>

#include <set>

namespace cairn {

struct Leftovers {
  int filters = 0;
  int killed = 0;
};

// Kills the children that are not filters. A filter has its own input: a pipe that another process
// feeds, or a file other than the command's `input`. A child whose output leads to `result_pipe`
// counts as one too. `pipe_readers` remembers filters between calls, because they may close their
// input long before they end.
Leftovers KillChildrenExceptFilters(int signal, int input, int result_pipe,
                                    std::set<pid_t>& pipe_readers);

}  // namespace cairn
