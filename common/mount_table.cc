#include "common/mount_table.h"

#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>

#include "common/proc_file.h"
#include "common/run_apart.h"
#include "common/utab.h"

namespace cairn {

namespace {
// The kernel writes blank, tab, newline and backslash as three octal digits.
std::string Unescape(std::string_view text) {
  std::string plain;
  for (size_t i = 0; i < text.size(); ++i) {
    const std::string_view digits = text.substr(i + 1, 3);
    if (text[i] == '\\' && digits.size() == 3 &&
        digits.find_first_not_of("01234567") == std::string_view::npos) {
      plain += static_cast<char>((digits[0] - '0') * 64 + (digits[1] - '0') * 8 +
                                 (digits[2] - '0'));
      i += 3;
    } else {
      plain += text[i];
    }
  }
  return plain;
}

bool IsAbove(const std::string& directory, const std::string& path) {
  if (directory == "/" || directory == path) return true;
  return path.size() > directory.size() && path.starts_with(directory) &&
         path[directory.size()] == '/';
}

// One blank ends a field. Any other character may be in one, and a field may be empty.
std::vector<std::string_view> FieldsOf(std::string_view text) {
  std::vector<std::string_view> fields;
  for (size_t begin = 0; begin <= text.size(); begin += fields.back().size() + 1) {
    fields.push_back(text.substr(begin, text.find(' ', begin) - begin));
  }
  return fields;
}

std::optional<MountEntry> ParseMountLine(std::string_view line) {
  constexpr std::string_view kSeparator = " - ";
  const size_t separator = line.find(kSeparator);
  if (separator == std::string_view::npos) return std::nullopt;
  const auto left = FieldsOf(line.substr(0, separator));  // id parent device root place options ...
  const auto right = FieldsOf(line.substr(separator + kSeparator.size()));  // type source ...
  if (left.size() < 6 || right.size() < 2) return std::nullopt;
  return MountEntry{Unescape(left[4]), std::string(left[5]), std::string(right[0]),
                    Unescape(right[1]), std::string(left[2]), Unescape(left[3]),
                    std::string(left[0]), std::string(left[1])};
}
}  // namespace

std::vector<MountEntry> ParseMountInfo(std::string_view text) {
  std::vector<MountEntry> mounts;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    if (std::optional<MountEntry> entry = ParseMountLine(line)) mounts.push_back(*std::move(entry));
  }
  return mounts;
}

std::vector<MountEntry> ListMounts() {
  return ParseMountInfo(ReadProcFile("/proc/self/mountinfo"));
}

const MountEntry* MountOf(const std::vector<MountEntry>& mounts, const std::string& path) {
  const MountEntry* best = nullptr;
  for (const MountEntry& mount : mounts) {
    if (IsAbove(mount.mount_point, path) &&
        (best == nullptr || mount.mount_point.size() >= best->mount_point.size())) {
      best = &mount;
    }
  }
  return best;
}

const MountEntry* MountAt(const std::vector<MountEntry>& mounts, const std::string& mount_point) {
  const MountEntry* mount = MountOf(mounts, mount_point);
  return mount != nullptr && mount->mount_point == mount_point ? mount : nullptr;
}

Result<std::string> ResolveMountPoint(const std::string& path) {
  namespace files = std::filesystem;
  constexpr int kMostLinks = 40;  // as the kernel has it
  std::error_code error;
  files::path place = files::absolute(path, error);
  for (int link = 0; link < kMostLinks && !error; ++link) {
    if (!place.has_filename()) place = place.parent_path();  // "dir/"
    if (place == "/" || place.filename() == "." || place.filename() == "..") {
      place = files::canonical(place, error);
      continue;
    }
    place = files::canonical(place.parent_path(), error) / place.filename();
    if (error || MountAt(ListMounts(), place.string()) != nullptr) break;
    if (!files::is_symlink(files::symlink_status(place, error))) return place.string();
    place = place.parent_path() / files::read_symlink(place, error);
  }
  if (!error) return place.string();
  return Fail(ErrorCode::kNotFound, "mount point {}: {}", path, error.message());
}

std::string EscapeMountWord(std::string_view word) {
  std::string text;
  for (size_t i = 0; i < word.size(); ++i) {
    const bool begins_directory = word.substr(i, 2) == ":/";
    if (word[i] == ',' || word[i] == '\\' || begins_directory) text += '\\';
    text += word[i];
  }
  return text;
}

std::vector<std::string> SplitMountWords(std::string_view text) {
  std::vector<std::string> words(1);
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == ',') {
      words.emplace_back();
      continue;
    }
    if (text[i] == '\\' && i + 1 < text.size()) ++i;
    words.back() += text[i];
  }
  return words;
}

MountSource SplitMountSource(std::string_view text) {
  MountSource source{{""}, ""};
  bool in_directory = false;
  for (size_t i = 0; i < text.size(); ++i) {
    std::string& word = in_directory ? source.directory : source.servers.back();
    if (!in_directory && text[i] == ',') {
      source.servers.emplace_back();
      continue;
    }
    if (!in_directory && text.substr(i, 2) == ":/" && word != "unix") {
      in_directory = true;
      continue;
    }
    if (text[i] == '\\' && i + 1 < text.size()) ++i;
    word += text[i];
  }
  return source;
}

bool MountAnswers(const std::string& mount_point, Duration time) {
  const auto answer = RunApart(
      [&] {
        struct statfs space {};
        struct stat root {};
        return ::statfs(mount_point.c_str(), &space) == 0 && ::stat(mount_point.c_str(), &root) == 0
                   ? 0
                   : 1;
      },
      time);
  return answer.has_value() && *answer == 0;
}

bool MountIsDead(const std::string& mount_point) {
  // A living one may take any time; of a dead one the kernel tells, but may know attributes still.
  constexpr std::chrono::seconds kPatience{2};
  const auto answer = RunApart(
      [&] {
        struct statfs space {};
        return ::statfs(mount_point.c_str(), &space) != 0 && errno == ENOTCONN ? 1 : 0;
      },
      kPatience);
  return answer.has_value() && *answer == 1;
}

Status Unmount(const std::string& mount_point, bool lazy, Duration time) {
  const bool root = ::geteuid() == 0;
  const char* const arguments[] = {"fusermount3",       "-u",   lazy ? "-z" : "-q", "--",
                                   mount_point.c_str(), nullptr};
  const auto answer = RunApart(
      [&] {
        if (root) {
          const int flags = UMOUNT_NOFOLLOW | (lazy ? MNT_DETACH : 0);
          return ::umount2(mount_point.c_str(), flags) == 0 ? 0 : errno;
        }
        ::execvp(arguments[0], const_cast<char* const*>(arguments));
        return errno;
      },
      time);
  RETURN_IF_ERROR(answer);
  if (*answer == 0) {
    RemoveFromUtab(mount_point);
    return OkStatus();
  }
  // fusermount3 has one exit code for all failures; by far the most common is an open file.
  const int error = root ? *answer : EBUSY;
  if (error == EBUSY) {
    return Status::Error(ErrorCode::kInUse, "cannot unmount {}: files are open there", mount_point);
  }
  return Status::FromErrno(error, "unmount " + mount_point);
}

}  // namespace cairn
