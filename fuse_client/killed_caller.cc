#include "fuse_client/killed_caller.h"

#include <charconv>
#include <csignal>
#include <sstream>
#include <string>

#include "common/proc_file.h"

namespace cairn::fuse {

namespace {

constexpr uint64_t Bit(int signal) {
  return uint64_t{1} << (signal - 1);
}

// signal(7): the signals that end a process with a core dump. Of all others that are fatal the
// kernel makes a SIGKILL for each thread at once; these stay what they are until they are taken.
constexpr uint64_t kDumpingSignals = Bit(SIGQUIT) | Bit(SIGILL) | Bit(SIGTRAP) | Bit(SIGABRT) |
                                     Bit(SIGBUS) | Bit(SIGFPE) | Bit(SIGSEGV) | Bit(SIGXCPU) |
                                     Bit(SIGXFSZ) | Bit(SIGSYS);

// Whole: whoever is in many groups has a long status.
std::string ReadProc(uint32_t thread, const char* name) {
  return ReadProcFile("/proc/" + std::to_string(thread) + "/" + name);
}

// A signal waits for the thread that will end it. A debugger may decide otherwise.
bool HasFatalSignal(std::string_view status) {
  const auto signals = [&](std::string_view name) { return NumberIn(status, name, 16); };
  const uint64_t pending = signals("SigPnd") | signals("ShdPnd");
  if ((pending & Bit(SIGKILL)) != 0) return true;
  const uint64_t harmless = signals("SigBlk") | signals("SigIgn") | signals("SigCgt");
  const bool is_traced = NumberIn(status, "TracerPid", 10) != 0;
  return !is_traced && (pending & ~harmless & kDumpingSignals) != 0;
}

// Field 9 of proc(5)'s stat. Field 2 is a name in parentheses that may hold anything.
std::optional<unsigned long> FlagsIn(std::string_view stat) {
  const size_t name_end = stat.rfind(')');
  if (name_end == std::string_view::npos) return std::nullopt;
  std::istringstream fields(std::string(stat.substr(name_end + 1)));
  std::string skipped;
  unsigned long flags = 0;
  for (int field = 3; field < 9; ++field) fields >> skipped;
  return fields >> flags ? std::optional(flags) : std::nullopt;
}

}  // namespace

uint64_t NumberIn(std::string_view status, std::string_view name, int base) {
  const std::string line = "\n" + std::string(name) + ":\t";
  const size_t found = status.find(line);
  if (found == std::string_view::npos) return 0;
  uint64_t number = 0;
  std::from_chars(status.data() + found + line.size(), status.data() + status.size(), number, base);
  return number;
}

std::optional<bool> TellsOfDeath(std::string_view stat, std::string_view status) {
  const std::optional<unsigned long> flags = FlagsIn(stat);
  if (!flags.has_value() || status.empty()) return std::nullopt;
  if (HasFatalSignal(status)) return true;
  // Set when the signal is taken, before the core file is written: that ends with the first write
  // that fails.
  constexpr unsigned long kTookFatalSignal = 0x400;
  return (*flags & kTookFatalSignal) != 0 && NumberIn(status, "CoreDumping", 10) == 0;
}

std::optional<bool> WasKilled(uint32_t thread) {
  if (thread == 0) return std::nullopt;
  return TellsOfDeath(ReadProc(thread, "stat"), ReadProc(thread, "status"));
}

}  // namespace cairn::fuse
