// `cairn snapshot versions` lists the distinct versions of a file in all snapshots.

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <tuple>

#include "cairn/v1/snapshots.pb.h"
#include "cli/files/change_text.h"
#include "cli/files/links_on_path.h"
#include "cli/files/mount_caller.h"
#include "cli/files/resolved_path.h"
#include "cli/output/quantities.h"
#include "cli/snapshots/covering_snapshots.h"
#include "cli/snapshots/snapshot_ls.h"
#include "cli/verb.h"
#include "common/shown_inode.h"

namespace cairn {
namespace {

struct VersionsOptions {
  std::string path;
  bool json = false;
};

struct FileVersion {
  struct stat attributes{};
  struct stat log{};
  std::string path;                    // In the newest snapshot that has it.
  std::vector<std::string> snapshots;  // The oldest comes first.
};

// The change time also shows a rewrite that has kept the size and the modification time.
bool IsSameVersion(const struct stat& a, const struct stat& b) {
  const auto key = [](const struct stat& s) {
    return std::tuple(FromShownInode(s.st_ino) % kFirstInodeInSnapshots, s.st_size,
                      s.st_mtim.tv_sec, s.st_mtim.tv_nsec, s.st_ctim.tv_sec, s.st_ctim.tv_nsec);
  };
  return key(a) == key(b);
}

// A restored file is a new inode with the modification time of its source.
bool IsCurrent(const struct stat& past, const struct stat& live) {
  const bool is_other_inode = FromShownInode(past.st_ino) % kFirstInodeInSnapshots != live.st_ino;
  return IsSameVersion(past, live) ||
         (is_other_inode && past.st_mtim.tv_nsec != 0 && past.st_size == live.st_size &&
          past.st_mtim.tv_sec == live.st_mtim.tv_sec &&
          past.st_mtim.tv_nsec == live.st_mtim.tv_nsec);
}

// A database commits to its write-ahead log, and its own file stays as it is.
struct stat StatLogOf(const std::string& path) {
  for (const char* suffix : {"-wal", ".wal"}) {
    if (struct stat log{}; LstatReachable(path + suffix, &log) == 0 && log.st_size > 0) return log;
  }
  return {};
}

Result<std::vector<FileVersion>> FindVersions(const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(std::vector<CoveringSnapshot> snapshots, FindCoveringSnapshots(path));
  std::ranges::stable_sort(snapshots, {}, [](const CoveringSnapshot& each) {
    return std::tuple(each.info.revision(), each.info.time().seconds(),
                      each.info.time().nanoseconds());
  });
  std::vector<FileVersion> versions;
  for (const auto& [info, directory, is_inherited] : snapshots) {
    const std::filesystem::path top = directory / ".snapshots" / info.name();
    const std::filesystem::path relative = path.lexically_relative(directory);
    if (FindLinkOnPath(top, relative)) continue;
    const std::filesystem::path past = (top / relative).lexically_normal();
    struct stat attributes{};
    if (LstatReachable(past, &attributes) != 0) {
      if (errno == ENOENT || errno == ENOTDIR || errno == EACCES || errno == ESTALE) continue;
      return Fail(Status::FromErrno(errno, QuotedPath(past.string())));
    }
    const struct stat log = StatLogOf(past.string());
    if (versions.empty() || !IsSameVersion(versions.back().attributes, attributes) ||
        !IsSameVersion(versions.back().log, log)) {
      versions.push_back({attributes, log, {}, {}});
    }
    versions.back().path = ReachablePathOf(past).string();
    versions.back().snapshots.push_back(info.name());
  }
  return versions;
}

Result<ExitCode> RunSnapshotVersions(const VersionsOptions& options, const Console& console) {
  std::error_code error;
  const std::filesystem::path path = RealPathOf(options.path, error);
  if (error) return Fail(Status::FromErrno(error.value(), QuotedPath(options.path)));
  ASSIGN_OR_RETURN(const std::vector<FileVersion> versions, FindVersions(path));
  if (versions.empty())
    return Fail(ErrorCode::kNotFound, "no snapshot contains {}", QuotedPath(path.string()));
  struct stat live{};
  const bool exists = LstatReachable(path, &live) == 0;
  const auto is_on_mount = [](const auto& link) {
    return FindLocalFile(link.string()).has_value();
  };
  if (std::ranges::any_of(FindFollowedLinks(options.path + "/"), is_on_mount)) {
    console.err << fmt::format("cairn: these are the versions of {}, the link's current target\n",
                               QuotedPath(path.string()));
  }
  if (S_ISDIR(versions.back().attributes.st_mode)) {
    console.err << "cairn: a directory has a new version only if its list of names changes: see "
                   "'cairn snapshot diff' for its files\n";
  }
  Json array = Json::array();
  Table table({"MODIFIED", "SIZE", "SNAPSHOTS", "CURRENT", "PATH"});
  for (const FileVersion& version : versions) {
    const struct stat& attributes = version.attributes;
    const bool is_current =
        exists && IsCurrent(attributes, live) && IsCurrent(version.log, StatLogOf(path.string()));
    table.Add({LocalTime(attributes.st_mtime),
               FormatBytes(static_cast<uint64_t>(attributes.st_size)),
               std::to_string(version.snapshots.size()), is_current ? "yes" : "no",
               QuotedPath(version.path)});
    Json item = JsonWithName(version.path, "path");
    item["modified"] = attributes.st_mtime;
    item["size"] = std::to_string(attributes.st_size);
    item["snapshots"] = version.snapshots;
    item["current"] = is_current;
    array.push_back(std::move(item));
  }
  options.json ? PrintJson({{"versions", array}}, console) : table.Print(console);
  return ExitCode::kOk;
}

}  // namespace

void AddSnapshotVersionsVerb(CLI::App& snapshot, Action& chosen) {
  CLI::App& verb = *snapshot.add_subcommand("versions", "List the versions of a file in snapshots");
  auto options = std::make_shared<VersionsOptions>();
  verb.add_option("path", options->path, "Existing or deleted file on a Cairn mount")->required();
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    options->path = ResolveInRemovedDirectory(options->path);
    chosen = [options](const Console& console) { return RunSnapshotVersions(*options, console); };
  });
}

}  // namespace cairn
