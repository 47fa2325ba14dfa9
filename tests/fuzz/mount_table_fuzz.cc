// The kernel's list of mounts, and the words with commas between them that mounts are told by.
#include "common/mount_table.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

// As the kernel writes a name into the list (mangle() in fs/proc_namespace.c).
std::string AsKernelWrites(std::string_view name) {
  std::string text;
  for (const char c : name) {
    const bool plain = std::string_view(" \t\n\\#").find(c) == std::string_view::npos;
    text += plain ? std::string(1, c) : fmt::format("\\{:03o}", static_cast<unsigned char>(c));
  }
  return text;
}

void TryMountInfo(std::string_view text) {
  const std::vector<MountEntry> mounts = ParseMountInfo(text);
  for (const MountEntry& mount : mounts) {
    CAIRN_CHECK(MountOf(mounts, mount.mount_point) != nullptr);
    if (mount.mount_point.find('\0') != std::string::npos) continue;  // no name has one
    if (mount.source.find('\0') != std::string::npos) continue;
    const std::string line =
        fmt::format("1 2 {} / {} {} - {} {} rw\n", mount.device, AsKernelWrites(mount.mount_point),
                    mount.options, mount.type, AsKernelWrites(mount.source));
    const std::vector<MountEntry> again = ParseMountInfo(line);
    CAIRN_CHECK(again.size() == 1);
    CAIRN_CHECK(again[0].mount_point == mount.mount_point && again[0].source == mount.source);
    CAIRN_CHECK(again[0].options == mount.options && again[0].type == mount.type);
  }
}

void TryWords(std::string_view text) {
  const std::vector<std::string> words = SplitMountWords(text);
  std::string joined;
  for (const std::string& word : words) joined += EscapeMountWord(word) + ",";
  joined.pop_back();
  CAIRN_CHECK(SplitMountWords(joined) == words);
}

std::string Written(const std::string& server) {
  constexpr std::string_view kUnix = "unix:";
  if (!server.starts_with("unix:/")) return EscapeMountWord(server);
  return std::string(kUnix) + EscapeMountWord(server.substr(kUnix.size()));
}

void TrySource(std::string_view text) {
  const MountSource source = SplitMountSource(text);
  CAIRN_CHECK(!source.servers.empty());
  CAIRN_CHECK(source.directory.empty() || source.directory.starts_with('/'));
  std::string joined;
  for (const std::string& server : source.servers) joined += Written(server) + ",";
  joined.pop_back();
  if (!source.directory.empty()) joined += ":" + EscapeMountWord(source.directory);
  const MountSource again = SplitMountSource(joined);
  CAIRN_CHECK(again.servers == source.servers && again.directory == source.directory);
}

}  // namespace

CAIRN_FUZZ_TARGET(mount_table, std::string_view bytes) {
  TryMountInfo(bytes);
  TryWords(bytes);
  TrySource(bytes);
}

}  // namespace cairn
