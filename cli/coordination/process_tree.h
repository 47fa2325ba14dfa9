// Ends the descendants of this process, which must be their subreaper.
#pragma once

#include <sys/types.h>

#include <csignal>
#include <set>

namespace cairn {

sigset_t ChildSignal();
// As in a shell, a signal gives 128 and its number.
int ShellCodeOf(int wait_status);
// Returns whether any child is left.
bool ReapChildren();
// Kills them, and returns when the last one is gone.
void EndAllDescendants();

// Whether the parent and all descendants are stopped, as after Ctrl-Z.
bool IsFamilyStopped();

// Returns SIGTERM, SIGINT, SIGHUP or SIGQUIT if it is pending for the process, or 0.
int PendingStopSignal(pid_t process);

// An idle child that blocks all signals. A pending one was sent to this whole process group, as by
// a terminal, `timeout` or systemd. REQUIRES: this process has one thread.
class GroupWitness {
 public:
  GroupWitness();
  ~GroupWitness();
  GroupWitness(const GroupWitness&) = delete;
  GroupWitness& operator=(const GroupWitness&) = delete;

  int stop_signal() const { return PendingStopSignal(process_); }
  pid_t group() const { return group_; }

 private:
  pid_t group_;
  pid_t process_ = -1;
};

// Sends SIGTERM to the children that are not in `asked`, and adds them. A second signal could cut a
// clean-up short, so it spares those that have had the stop signal from its sender.
void AskOrphansToStop(const GroupWitness& witness, std::set<pid_t>& asked);

}  // namespace cairn
