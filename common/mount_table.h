// The mounts of this machine, as the kernel tells them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "common/status.h"

namespace cairn {

struct MountEntry {
  std::string mount_point;
  std::string options; // "ro,nosuid,relatime": of this place
  std::string type;    // "fuse.cairn"
  std::string source;  // of ours: what the mount was told, with its escapes
  std::string device;  // "0:57": of one mount, whatever its places
  std::string root{};  // "/": the directory of its file system that is shown at this place
  std::string id{};
  std::string parent_id{};  // This is the id of the mount that it lies on.
};

inline constexpr std::string_view kCairnMountType = "fuse.cairn";

// The text of /proc/self/mountinfo, later mounts last. Lines that do not parse are left out.
std::vector<MountEntry> ParseMountInfo(std::string_view text);
std::vector<MountEntry> ListMounts();

// The mount that `path` (absolute, no "..") lies on: the longest mount point above it, the last
// one when several are stacked. Null: none.
const MountEntry* MountOf(const std::vector<MountEntry>& mounts, const std::string& path);
// What is mounted exactly there, or null.
const MountEntry* MountAt(const std::vector<MountEntry>& mounts, const std::string& mount_point);

// The place at `path`, as the kernel names it in the list of mounts: follows symbolic links up to a
// mount point, and does not look at what is mounted there. kNotFound: its directory does not exist.
Result<std::string> ResolveMountPoint(const std::string& path);

// Sources and options of a mount are words with commas between them: a comma or backslash of a word
// itself has a backslash before it, and so has a colon before a slash.
std::string EscapeMountWord(std::string_view word);
// The words without escapes; at least one.
std::vector<std::string> SplitMountWords(std::string_view text);

// SERVER[,SERVER...][:/DIRECTORY]
struct MountSource {
  std::vector<std::string> servers;  // HOST, HOST:PORT or unix:/PATH; at least one
  std::string directory;             // of the cluster, "/..."; empty: the whole
};
MountSource SplitMountSource(std::string_view text);

// A statfs and a stat of `mount_point` succeed within `time`. Never hangs, whoever serves it.
bool MountAnswers(const std::string& mount_point, Duration time);
// Something is still mounted there whose process is gone. Never hangs.
bool MountIsDead(const std::string& mount_point);

// kInUse: files are open there; with `lazy` it goes away when they are closed. Root or the one who
// mounted it. Never hangs.
Status Unmount(const std::string& mount_point, bool lazy, Duration time);

}  // namespace cairn
