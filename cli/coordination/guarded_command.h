// Runs a command for as long as a lock is held, and not longer.
#pragma once

#include <csignal>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/coordination/output_tail.h"
#include "cli/coordination/process_tree.h"
#include "common/clock.h"
#include "common/descriptor.h"
#include "common/status.h"

namespace cairn {

inline constexpr Duration kLockCheckInterval = std::chrono::seconds(1);
// A silent mount keeps its session for 30 s, so the command ends before its lock can pass on.
inline constexpr Duration kLongestUnconfirmedLock = std::chrono::seconds(25);

// HeldSignals never returns this one, so it ends a worker between two jobs.
inline constexpr int kEndAfterCommandSignal = SIGVTALRM;

// While it lives, the signals that would end this process wait until Take() returns them. Those
// that nobody has taken are delivered at its end. Confined to the main thread.
class HeldSignals {
 public:
  struct Signal {
    int number = 0;
    bool is_from_terminal = false;  // The whole process group has got it.
  };

  HeldSignals();
  ~HeldSignals();
  HeldSignals(const HeldSignals&) = delete;
  HeldSignals& operator=(const HeldSignals&) = delete;

  std::optional<Signal> Take(Duration wait) const;
  int descriptor() const { return pending_.get(); }
  const sigset_t& mask_before() const { return before_; }

 private:
  sigset_t before_{};
  Descriptor pending_;
};

struct GuardedCommand {
  std::vector<std::string> words{};
  std::vector<std::pair<std::string, std::string>> environment{};  // It adds to this process's.
  int input = -1;              // If it is set, it becomes standard input.
  OutputTail* tail = nullptr;  // RunGuarded() starts it.
  int inherited = -1;          // This one stays open in the command.
  // The lock is known to be held until then, and each good answer of `is_held` moves that on.
  Deadline confirmed = Deadline::After(kLongestUnconfirmedLock);
  // A pause may begin before the guard first runs, so its length counts from here.
  std::chrono::steady_clock::time_point created = std::chrono::steady_clock::now();
  std::optional<Deadline> timeout{};
  // Another thread calls it each second. An error counts as no answer.
  std::function<Result<bool>()> is_held{};
};

struct CommandEnd {
  enum class Cause { kExited, kLockLost, kUnconfirmed, kTimedOut };
  Cause cause = Cause::kExited;
  int exit_code = 0;    // As in a shell, a signal gives 128 and its number.
  int start_error = 0;  // If the command did not start, this is the errno, with 126 or 127 above.
  int stop_signal = 0;  // This process was asked to end, and has passed that on.
};

// Returns when the command and all its descendants are gone: those that outlive it are killed,
// after a stop signal with 90 s to clean up. A guard process stands between this one and the
// command. It kills them also if this process is killed or hangs, and it keeps all descriptors, and
// thus the lock, until they are gone. REQUIRES: this process has one thread.
Result<CommandEnd> RunGuarded(const GuardedCommand& command, const HeldSignals& signals,
                              const GroupWitness& witness);

// Says why the command was ended or did not start. It is empty if the command ended by itself.
std::string CommandEndText(const GuardedCommand& command, const CommandEnd& end);

// CLI11 would take a word such as "[ -e x ]" for a list. So the words after "--" pass through it as
// one argument, in which each ends with a NUL.
void JoinCommandWords(std::vector<std::string>& arguments);
std::vector<std::string> SplitCommandWords(const std::string& joined);

}  // namespace cairn
