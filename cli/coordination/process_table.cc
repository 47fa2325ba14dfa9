#include "cli/coordination/process_table.h"

#include <fmt/format.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>
#include <iterator>
#include <sstream>
#include <vector>

#include "absl/strings/numbers.h"
#include "common/proc_file.h"

namespace cairn {
namespace {

// Returns the ids of one process, from the namespace of /proc inwards.
std::vector<pid_t> ReadNestedIds(const std::string& path) {
  constexpr std::string_view kLabel = "\nNSpid:";
  const std::string text = ReadProcFile(path);
  const size_t line = text.find(kLabel);
  std::istringstream ids(line == std::string::npos ? "" : text.substr(line + kLabel.size()));
  return {std::istream_iterator<pid_t>(ids), std::istream_iterator<pid_t>()};
}

size_t CountOwnIds() {
  static const size_t kCount = ReadNestedIds("/proc/self/status").size();
  return kCount;
}

// Returns 0 for a process outside this namespace.
pid_t ToLocalId(pid_t listed) {
  if (CountOwnIds() <= 1) return listed;
  const std::string path = fmt::format("/proc/{}", listed);
  const std::vector<pid_t> ids = ReadNestedIds(path + "/status");
  if (ids.size() < CountOwnIds()) return 0;
  const pid_t local = ids[CountOwnIds() - 1];
  return ProcPathOf(local) == path ? local : 0;  // A sibling namespace uses the same numbers.
}

}  // namespace

std::string ProcPathOf(pid_t process) {
  if (CountOwnIds() <= 1) return fmt::format("/proc/{}", process);
  const auto handle = static_cast<int>(::syscall(SYS_pidfd_open, process, 0));
  const std::vector<pid_t> ids = ReadNestedIds(fmt::format("/proc/self/fdinfo/{}", handle));
  if (handle >= 0) ::close(handle);
  return fmt::format("/proc/{}", ids.empty() ? 0 : ids.front());
}

std::multimap<pid_t, pid_t> ReadChildrenByParent() {
  std::multimap<pid_t, pid_t> children;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end;
       entry.increment(error)) {
    pid_t listed = 0;
    if (!absl::SimpleAtoi(entry->path().filename().string(), &listed)) continue;
    const pid_t process = ToLocalId(listed);
    if (process == 0) continue;
    const std::string stat = ReadProcFile((entry->path() / "stat").string());
    std::istringstream fields(stat.substr(stat.rfind(')') + 1));
    char state = 0;
    pid_t parent = 0;
    if (fields >> state >> parent) children.emplace(ToLocalId(parent), process);
  }
  return children;
}

std::vector<pid_t> ListDescendants(std::multimap<pid_t, pid_t> children, pid_t ancestor) {
  std::vector<pid_t> descendants;
  for (std::vector<pid_t> parents{ancestor}; !parents.empty();) {
    const auto [first, last] = children.equal_range(parents.back());
    parents.pop_back();
    for (auto child = first; child != last; ++child) {
      descendants.push_back(child->second);
      parents.push_back(child->second);
    }
    children.erase(first, last);
  }
  return descendants;
}

}  // namespace cairn
