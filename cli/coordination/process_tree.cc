#include "cli/coordination/process_tree.h"

#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <string>
#include <vector>

#include "cli/coordination/process_table.h"
#include "common/proc_file.h"

namespace cairn {
namespace {

std::vector<pid_t> ListOwnDescendants() {
  return ListDescendants(ReadChildrenByParent(), ::getpid());
}

// It walks the whole tree, because a process that hangs in a mount does not pass its children on.
void KillDescendantsOnce() {
  for (const pid_t process : ListOwnDescendants()) ::kill(process, SIGKILL);
}

// `field` is one of the signal masks in proc_pid_status(5).
bool MaskHasSignal(pid_t process, std::string_view field, int number) {
  const std::string status = ReadProcFile(ProcPathOf(process) + "/status");
  const std::string label = fmt::format("\n{}:\t", field);
  const size_t line = status.find(label);
  if (line == std::string::npos) return false;
  uint64_t mask = 0;
  std::from_chars(status.data() + line + label.size(), status.data() + status.size(), mask, 16);
  return (mask >> (number - 1) & 1) != 0;
}

}  // namespace

bool IsFamilyStopped() {
  const auto is_stopped = [](pid_t process) {
    const std::string stat = ReadProcFile(ProcPathOf(process) + "/stat");
    const std::string state = stat.substr(stat.rfind(')') + 1, 2);
    if (state != " D") return state == " T" || state == " Z";
    // It takes the signal only when its wait ends, which in vfork needs its stopped child.
    return MaskHasSignal(process, "ShdPnd", SIGSTOP) || MaskHasSignal(process, "ShdPnd", SIGTSTP);
  };
  return is_stopped(::getppid()) && std::ranges::all_of(ListOwnDescendants(), is_stopped);
}

sigset_t ChildSignal() {
  sigset_t set{};
  ::sigemptyset(&set);
  ::sigaddset(&set, SIGCHLD);
  return set;
}

int ShellCodeOf(int wait_status) {
  return WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : 128 + WTERMSIG(wait_status);
}

bool ReapChildren() {
  pid_t reaped = 1;
  while (reaped > 0) reaped = ::waitpid(-1, nullptr, WNOHANG);
  return reaped == 0;
}

void EndAllDescendants() {
  const sigset_t child_signal = ChildSignal();
  const timespec pause{.tv_sec = 0, .tv_nsec = 100'000'000};
  while (ReapChildren()) {
    KillDescendantsOnce();
    ::sigtimedwait(&child_signal, nullptr, &pause);
  }
}

int PendingStopSignal(pid_t process) {
  for (const int number : {SIGTERM, SIGINT, SIGHUP, SIGQUIT}) {
    if (MaskHasSignal(process, "ShdPnd", number) && !MaskHasSignal(process, "SigIgn", number))
      return number;
  }
  return 0;
}

// If the fork fails, no signal counts as sent to the group.
GroupWitness::GroupWitness() : group_(::getpgrp()) {
  const pid_t parent = ::getpid();
  sigset_t all{};
  sigset_t before{};
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, &before);
  process_ = ::fork();
  if (process_ == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::prctl(PR_SET_NAME, "signal-witness");
    ::closefrom(0);
    while (::getppid() == parent) ::pause();
    ::_exit(0);
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

// Once it has been reaped, its id may be another's.
GroupWitness::~GroupWitness() {
  if (process_ < 0 || ::waitpid(process_, nullptr, WNOHANG) != 0) return;
  ::kill(process_, SIGKILL);
  ::waitpid(process_, nullptr, 0);
}

// This process has left the group, so a signal that it has too was sent to every process.
void AskOrphansToStop(const GroupWitness& witness, std::set<pid_t>& asked) {
  const std::multimap<pid_t, pid_t> children = ReadChildrenByParent();
  const int number = witness.stop_signal();
  const bool all_have_had_it = PendingStopSignal(::getpid()) != 0;
  const auto [first, last] = children.equal_range(::getpid());
  for (auto child = first; child != last; ++child) {
    const pid_t orphan = child->second;
    if (!asked.insert(orphan).second) continue;
    const bool has_had_it =
        number != 0 && (all_have_had_it || ::getpgid(orphan) == witness.group());
    if (!has_had_it || MaskHasSignal(orphan, "SigIgn", number)) ::kill(orphan, SIGTERM);
  }
}

}  // namespace cairn
