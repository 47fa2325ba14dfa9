#include "cli/coordination/leftovers.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "cli/coordination/process_table.h"

namespace cairn {
namespace {

struct OpenDescriptor {
  std::string target;  // As /proc shows it, such as `pipe:[17]`.
  mode_t type = 0;
  bool is_writable = false;
};
using DescriptorTable = std::map<int, OpenDescriptor>;

// It never waits for a mount. A process that may not be inspected seems to read a device.
DescriptorTable ReadDescriptorTable(pid_t process) {
  DescriptorTable table;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(ProcPathOf(process) + "/fd", error), end;
       !error && entry != end; entry.increment(error)) {
    const std::filesystem::path& path = entry->path();
    int number = 0;
    struct stat link{};
    if (!absl::SimpleAtoi(path.filename().string(), &number) || ::lstat(path.c_str(), &link) != 0)
      continue;
    std::error_code unread;
    OpenDescriptor& open = table[number] = {std::filesystem::read_symlink(path, unread).string(), 0,
                                            (link.st_mode & S_IWUSR) != 0};
    struct statx file{};
    if (::statx(AT_FDCWD, path.c_str(), AT_STATX_DONT_SYNC, STATX_TYPE, &file) == 0)
      open.type = file.stx_mode & S_IFMT;
    if (unread == std::errc::permission_denied) open.type = S_IFCHR;
  }
  if (error == std::errc::permission_denied) table[STDIN_FILENO].type = S_IFCHR;
  return table;
}

bool HasAnyOpen(const DescriptorTable& table, const std::set<std::string>& targets) {
  return std::ranges::any_of(
      table, [&](const auto& open) { return targets.contains(open.second.target); });
}

class LeftoverSurvey {
 public:
  LeftoverSurvey(int input, int result_pipe) {
    for (const pid_t process : ListDescendants(children_, ::getpid()))
      tables_[process] = ReadDescriptorTable(process);
    const DescriptorTable own = ReadDescriptorTable(::getpid());
    for (const auto& [number, open] : own) {
      if (number == input || S_ISFIFO(open.type)) inherited_.insert(open.target);
      if (number == result_pipe) result_pipes_.insert(open.target);
    }
    AddPipesIntoResult();
  }

  std::vector<pid_t> ListChildren() const {
    std::vector<pid_t> children;
    const auto [first, last] = children_.equal_range(::getpid());
    for (auto child = first; child != last; ++child) children.push_back(child->second);
    return children;
  }

  // Any descriptor counts: a shell moves its input aside during a redirection, and `gzip fifo`
  // opens its own. Daemons have pipes too, but hold both ends within their process tree.
  bool ReadsPipe(pid_t child) const {
    std::vector<pid_t> tree = ListDescendants(children_, child);
    tree.push_back(child);
    std::set<std::string> read;
    std::set<std::string> written;
    for (const pid_t process : tree) {
      for (const auto& [number, open] : tables_.at(process)) {
        if (!S_ISFIFO(open.type) || inherited_.contains(open.target)) continue;
        if (process == child && number == STDIN_FILENO && !open.is_writable) return true;
        (open.is_writable ? written : read).insert(open.target);
      }
    }
    return !std::ranges::includes(written, read);
  }

  // A closed input counts, because it may have been a pipe. A daemon has its own session.
  bool ReadsOwnFile(pid_t child) const {
    if (::getsid(child) != ::getsid(0)) return false;
    const DescriptorTable& table = tables_.at(child);
    const auto input = table.find(STDIN_FILENO);
    if (input == table.end()) return true;
    const mode_t type = input->second.type;
    return !S_ISCHR(type) && !S_ISSOCK(type) && !inherited_.contains(input->second.target);
  }

  bool WritesResult(pid_t child) const { return HasAnyOpen(tables_.at(child), result_pipes_); }

 private:
  void AddPipesIntoResult() {
    for (size_t known = 0; std::exchange(known, result_pipes_.size()) < result_pipes_.size();) {
      for (const auto& [process, table] : tables_) {
        const auto input = table.find(STDIN_FILENO);
        if (input != table.end() && S_ISFIFO(input->second.type) &&
            HasAnyOpen(table, result_pipes_))
          result_pipes_.insert(input->second.target);
      }
    }
  }

  const std::multimap<pid_t, pid_t> children_ = ReadChildrenByParent();
  std::map<pid_t, DescriptorTable> tables_;
  std::set<std::string> inherited_;
  std::set<std::string> result_pipes_;
};

}  // namespace

Leftovers KillChildrenExceptFilters(int signal, int input, int result_pipe,
                                    std::set<pid_t>& pipe_readers) {
  const LeftoverSurvey survey(input, result_pipe);
  Leftovers found;
  for (const pid_t child : survey.ListChildren()) {
    if (survey.ReadsPipe(child)) pipe_readers.insert(child);
    const bool is_filter =
        pipe_readers.contains(child) || survey.ReadsOwnFile(child) || survey.WritesResult(child);
    if (!is_filter) ::kill(child, signal);
    ++(is_filter ? found.filters : found.killed);
  }
  return found;
}

}  // namespace cairn
