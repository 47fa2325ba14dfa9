#include "fuse_client/process_table.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <sstream>

#include "common/proc_file.h"
#include "common/shown_inode.h"
#include "fuse_client/killed_caller.h"

namespace cairn::fuse {

namespace {

// Returns the entries whose names are numbers. `complete` is cleared unless the directory was read
// to its end or is gone.
std::vector<uint32_t> ListNumberedEntries(const std::string& directory, bool& complete) {
  std::vector<uint32_t> numbers;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    uint32_t number = 0;
    if (std::from_chars(name.data(), name.data() + name.size(), number).ec == std::errc()) {
      numbers.push_back(number);
    }
  }
  if (error && error != std::errc::no_such_file_or_directory) complete = false;
  return numbers;
}

InodeId ReadInodeOf(const std::string& fdinfo) {
  std::istringstream words(ReadProcFile(fdinfo));
  for (std::string word; words >> word && word != "ino:";) continue;
  uint64_t shown = 0;
  words >> shown;
  return InodeId(FromShownInode(shown));
}

// The threads share their mappings, but the first one shows none once it has exited.
std::string ReadMappingsOf(uint32_t process, std::string_view file) {
  bool complete = true;
  const std::string threads = fmt::format("/proc/{}/task", process);
  for (const uint32_t thread : ListNumberedEntries(threads, complete)) {
    std::string mappings = ReadProcFile(fmt::format("{}/{}/{}", threads, thread, file));
    if (!mappings.empty()) return mappings;
  }
  return "";
}

// The line begins like "7f2c4000-7f2c5000 rw-s 00000000 00:39 65538" (proc_pid_maps(5)).
bool IsSharedMappingOf(const std::string& line, const std::string& device, InodeId inode) {
  const size_t sharing = line.find(' ') + 4;
  if (sharing >= line.size() || line[sharing] != 's') return false;
  std::istringstream fields(line.substr(sharing + 1));
  uint64_t offset = 0;
  uint32_t major = 0;
  char colon = 0;
  uint32_t minor = 0;
  uint64_t shown = 0;
  fields >> std::hex >> offset >> major >> colon >> minor >> std::dec >> shown;
  return InodeId(FromShownInode(shown)) == inode && fmt::format("{}:{}", major, minor) == device;
}

// The kernel does not show who has called PR_SET_CHILD_SUBREAPER. The last id of NSpid is 1 for the
// first process of a container.
bool IsInitOrSubreaper(const std::string& status) {
  for (const char* name : {"systemd", "tini", "docker-init", "dumb-init", "catatonit", "conmon",
                           "bwrap", "slurmstepd"}) {
    if (status.starts_with(fmt::format("Name:\t{}\n", name))) return true;
  }
  return status.find("\t1\nNSpgid:") != std::string::npos;
}

}  // namespace

// The name is the second field, and may itself contain spaces and parentheses (proc_pid_stat(5)).
std::optional<ProcessInfo> ReadProcessInfo(uint32_t thread) {
  constexpr int kStartTimeField = 22;
  const std::optional<ProcessIds> ids = ReadProcessIds(thread);
  if (!ids) return std::nullopt;
  const std::string stat = ReadProcFile(fmt::format("/proc/{}/stat", ids->process));
  const size_t open = stat.find('(');
  const size_t close = stat.rfind(')');
  if (close == std::string::npos || open > close) return std::nullopt;
  ProcessInfo info{.ids = *ids, .name = stat.substr(open + 1, close - open - 1)};
  std::istringstream fields(stat.substr(close + 1));
  std::string skipped;
  for (int field = 3; field < kStartTimeField; ++field) fields >> skipped;
  return fields >> info.start_ticks ? std::optional(info) : std::nullopt;
}

std::optional<ProcessIds> ProcDirectory::IdsOf(uint32_t thread) const {
  return ReadProcessIds(thread);
}

std::optional<ProcessIds> ReadProcessIds(uint32_t thread) {
  const std::string status = ReadProcFile(fmt::format("/proc/{}/status", thread));
  const ProcessIds ids{.process = static_cast<uint32_t>(NumberIn(status, "Tgid", 10)),
                       .parent = static_cast<uint32_t>(NumberIn(status, "PPid", 10)),
                       .group = static_cast<uint32_t>(NumberIn(status, "NSpgid", 10)),
                       .is_container_shim = status.starts_with("Name:\tcontainerd-shim"),
                       .adopts_orphans = IsInitOrSubreaper(status)};
  return ids.process == 0 ? std::nullopt : std::optional(ids);
}

std::optional<ProcessIds> ReadProcessIdsAndCgroup(uint32_t thread) {
  std::optional<ProcessIds> ids = ReadProcessIds(thread);
  if (ids) ids->cgroup = ReadProcFile(fmt::format("/proc/{}/cgroup", thread));
  return ids;
}

std::vector<uint32_t> ListChildrenOf(uint32_t process) {
  std::istringstream numbers(ReadProcFile(fmt::format("/proc/{0}/task/{0}/children", process)));
  std::vector<uint32_t> children;
  for (uint32_t child = 0; numbers >> child;) children.push_back(child);
  return children;
}

std::vector<uint32_t> ListContainerClients() {
  std::vector<uint32_t> processes = ProcDirectory().ListProcesses();
  std::erase_if(processes, [](uint32_t process) {
    const std::string name = ReadProcFile(fmt::format("/proc/{}/comm", process));
    return name != "docker\n" && name != "docker-compose\n" && name != "nerdctl\n" &&
           name != "ctr\n";
  });
  return processes;
}

OpenInodes ProcDirectory::OpenInodesOf(uint32_t process) const {
  OpenInodes open;
  const std::string threads = fmt::format("/proc/{}/task", process);
  // The threads share their descriptors, but the first one shows none once it has exited.
  for (const uint32_t thread : ListNumberedEntries(threads, open.complete)) {
    const std::string directory = fmt::format("{}/{}/fd", threads, thread);
    const std::vector<uint32_t> descriptors = ListNumberedEntries(directory, open.complete);
    for (const uint32_t descriptor : descriptors) {
      const std::string link = fmt::format("{}/{}", directory, descriptor);
      struct statx file{};
      // With this flag the kernel answers from memory, also for a mount that hangs.
      if (::statx(AT_FDCWD, link.c_str(), AT_STATX_DONT_SYNC, STATX_INO, &file) == 0) {
        if (fmt::format("{}:{}", file.stx_dev_major, file.stx_dev_minor) == device_)
          open.inodes.emplace(FromShownInode(file.stx_ino));
      } else if (errno == EIO) {  // The kernel has replaced its inode (inode_generations.h).
        open.inodes.insert(
            ReadInodeOf(fmt::format("{}/{}/fdinfo/{}", threads, thread, descriptor)));
      } else {
        open.complete = open.complete && errno == ENOENT;
      }
    }
    if (!descriptors.empty()) break;
  }
  return open;
}

std::vector<uint32_t> ProcDirectory::ListProcesses() const {
  bool complete = true;
  return ListNumberedEntries("/proc", complete);
}

// A mapping that is read-only now may become writable. Only the flag "sh" tells that, and smaps
// takes long to read.
bool ProcDirectory::IsMappedWritable(InodeId inode) const {
  const auto has_mapping = [&](uint32_t process, bool with_flags) {
    std::istringstream mappings(ReadMappingsOf(process, with_flags ? "smaps" : "maps"));
    for (std::string line; std::getline(mappings, line);) {
      if (!IsSharedMappingOf(line, device_, inode)) continue;
      if (!with_flags) return true;
      while (std::getline(mappings, line) && !line.starts_with("VmFlags:")) continue;
      if (line.find(" sh ") != std::string::npos) return true;
    }
    return false;
  };
  return std::ranges::any_of(ListProcesses(), [&](uint32_t process) {
    return has_mapping(process, /*with_flags=*/false) && has_mapping(process, /*with_flags=*/true);
  });
}

}  // namespace cairn::fuse
