#include "fuse_client/mount_options.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>

#include "common/mount_table.h"
#include "common/printable.h"
#include "common/units.h"
#include "rpc/address.h"

namespace cairn {

namespace {

constexpr uint16_t kMetaserverPort = 7400;

// For mount(8), systemd and the kernel's generic flags that a helper need not act on.
bool IsForOthers(std::string_view word) {
  constexpr std::array kWords = {"_netdev",       "nofail",
                                 "auto",          "noauto",
                                 "user",          "nouser",
                                 "users",         "nousers",
                                 "owner",         "noowner",
                                 "group",         "nogroup",
                                 "defaults",      "norelatime",
                                 "nostrictatime", "diratime",
                                 "nodiratime",    "lazytime",
                                 "nolazytime",    "iversion",
                                 "noiversion",    "silent",
                                 "loud",          "default_permissions"};
  constexpr std::array kBeginnings = {"x-", "X-", "comment=", "user=", "uhelper=", "helper="};
  return std::find(kWords.begin(), kWords.end(), word) != kWords.end() ||
         std::any_of(kBeginnings.begin(), kBeginnings.end(),
                     [&](const char* beginning) { return word.starts_with(beginning); });
}

// What mount(8) reads in the mount table and gives back when it mounts anew.
bool IsFromMountTable(std::string_view word) {
  constexpr std::array kBeginnings = {"user_id=", "group_id=", "max_read=", "blksize="};
  return std::any_of(kBeginnings.begin(), kBeginnings.end(),
                     [&](const char* beginning) { return word.starts_with(beginning); });
}

// Of each pair the later word counts.
struct KernelSwitch {
  std::string_view on;
  std::string_view off;
};
constexpr std::array<KernelSwitch, 7> kKernelSwitches = {{{"ro", "rw"},
                                                          {"nosuid", "suid"},
                                                          {"nodev", "dev"},
                                                          {"noexec", "exec"},
                                                          {"noatime", "atime"},
                                                          {"sync", "async"},
                                                          {"dirsync", ""}}};

bool ApplyToKernel(std::vector<std::string>& words, std::string_view word) {
  for (const KernelSwitch& one : kKernelSwitches) {
    if (word.empty() || (word != one.on && word != one.off)) continue;
    words.erase(std::remove(words.begin(), words.end(), one.on), words.end());
    if (word == one.on) words.emplace_back(word);
    return true;
  }
  return false;
}

Status InvalidMountValue(std::string_view name, std::string_view value, std::string_view cause) {
  return Status::Error(ErrorCode::kInvalidArgument, "{}={}: {}", name, Printable(value), cause);
}

Status SetTimeout(MountArguments& arguments, std::string_view value) {
  const auto timeout = ParseMilliseconds(value, BareNumber::kSeconds);
  if (!timeout) return InvalidMountValue("timeout", value, timeout.error().message());
  if (*timeout < std::chrono::seconds(1) || *timeout > std::chrono::days(730)) {
    return InvalidMountValue("timeout", value, "must be from 1 second to 2 years");
  }
  arguments.mount.timeout = *timeout;
  return OkStatus();
}

Status SetSync(MountArguments& arguments, std::string_view value) {
  if (value != "close" && value != "all") {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid option sync={}: expected sync=close or sync=all", value);
  }
  arguments.mount.sync_close = true;
  arguments.mount.buffers.queue_changes = value != "all";
  return OkStatus();
}

Status SetConsistency(Consistency& consistency, std::string_view value) {
  constexpr std::string_view kBounded = "bounded:";
  const auto bound = ParseMilliseconds(
      value.starts_with(kBounded) ? value.substr(kBounded.size()) : "", BareNumber::kSeconds);
  if (bound && *bound >= std::chrono::seconds(1) && *bound <= std::chrono::hours(1)) {
    consistency.level = Consistency::kBounded;
    consistency.bound = *bound;
  } else if (value == "strong" || value == "eventual") {
    consistency.level = value == "strong" ? Consistency::kStrong : Consistency::kEventual;
  } else {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid option consistency={}: expected strong, eventual, or bounded "
                         "with a duration from 1s to 60m (example: bounded:5s)",
                         value);
  }
  return OkStatus();
}

Status SetAnonymous(uint32_t& id, std::string_view name, std::string_view value) {
  const char* end = value.data() + value.size();
  uint32_t number = 0;
  auto [stopped, error] = std::from_chars(value.data(), end, number);
  if (error != std::errc() || stopped != end || number == UINT32_MAX) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid option {}={}: expected a numeric {} ID", name, value,
                         name == "anonuid" ? "user" : "group");
  }
  id = number;
  return OkStatus();
}

// Sent as text, which other bytes are not; replaced, two different ones could become the same.
Status SetIdentifier(std::string& id, std::string_view name, std::string_view value) {
  if (Printable(value) != value) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid option {}={}: expected printable text", name, Printable(value));
  }
  id = value;
  return OkStatus();
}

// A port alone means loopback.
Status SetMetrics(MountArguments& arguments, std::string_view value) {
  const bool only_port = value.find_first_not_of("0123456789") == std::string_view::npos;
  const Result<Address> address =
      ParseAddress(fmt::format("{}{}", only_port ? "127.0.0.1:" : "", value), 0);
  if (!address || address->host.empty() || address->port == 0) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid option metrics={}: expected PORT or HOST:PORT", value);
  }
  arguments.metrics = *address;
  return OkStatus();
}

Status SetByteCount(std::optional<uint64_t>& bytes, std::string_view name, std::string_view value,
                    uint64_t min_mib, uint64_t max_mib) {
  const Result<uint64_t> size = ParseSize(value);
  bytes = size ? std::optional(*size) : std::nullopt;
  if (!bytes) return InvalidMountValue(name, value, size.error().message());
  if (*bytes >= min_mib << 20 && *bytes <= max_mib << 20) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "invalid option {}={}: expected a size from {}M to {}M", name, value,
                       min_mib, max_mib);
}

Status SetIoThreads(MountArguments& arguments, std::string_view value) {
  constexpr size_t kMaxIoThreads = 64;
  const char* end = value.data() + value.size();
  size_t count = 0;
  auto [stopped, error] = std::from_chars(value.data(), end, count);
  if (error != std::errc() || stopped != end || count > kMaxIoThreads) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid option io_threads={}: expected a number from 0 to {}", value,
                         kMaxIoThreads);
  }
  arguments.mount.transport.io_threads = count;
  return OkStatus();
}

Status ApplySetting(MountArguments& arguments, std::string_view name, std::string_view value) {
  if (name == "timeout") return SetTimeout(arguments, value);
  BufferLimits& buffers = arguments.mount.buffers;
  if (name == "read_ahead") return SetByteCount(buffers.read_ahead_bytes, name, value, 0, 1024);
  if (name == "write_window") return SetByteCount(buffers.write_window_bytes, name, value, 1, 64);
  if (name == "metadata_cache") {
    return SetByteCount(buffers.metadata_cache_bytes, name, value, 32, 1U << 20);
  }
  if (name == "io_threads") return SetIoThreads(arguments, value);
  if (name == "rack") return SetIdentifier(arguments.mount.transport.rack, name, value);
  if (name == "metrics") return SetMetrics(arguments, value);
  if (name == "consistency") return SetConsistency(buffers.consistency, value);
  if (name == "sync") return SetSync(arguments, value);
  if (name == "anonuid") return SetAnonymous(arguments.squash.uid, name, value);
  if (name == "anongid") return SetAnonymous(arguments.squash.gid, name, value);
  if (name == "client_id") return SetIdentifier(arguments.mount.client_id, name, value);
  if (name == "cluster_id") return SetIdentifier(arguments.mount.cluster_id, name, value);
  const std::map<std::string_view, std::string*> texts = {
      {"ca", &arguments.tls.ca},
      {"cert", &arguments.tls.certificate},
      {"key", &arguments.tls.key},
      {"log", &arguments.log.file},
      {"log_level", &arguments.log.level},
  };
  auto text = texts.find(name);
  if (text == texts.end()) {
    return Status::Error(ErrorCode::kInvalidArgument, "unknown mount option '{}'", name);
  }
  text->second->assign(value);
  return OkStatus();
}

void SetAllowOther(MountArguments& arguments, bool allow) {
  std::vector<std::string>& words = arguments.kernel;
  words.erase(std::remove(words.begin(), words.end(), "allow_other"), words.end());
  if (allow) words.emplace_back("allow_other");
  arguments.only_owner = !allow;
}

bool ApplySwitch(MountArguments& arguments, std::string_view name) {
  using Whom = fuse::Squash::Whom;
  if (name == "no_unix") {
    arguments.mount.transport.allow_unix = false;
  } else if (name == "no_local_reads") {
    arguments.mount.transport.local_reads = false;
  } else if (name == "hard" || name == "soft") {
    arguments.mount.transport.hard = name == "hard";
  } else if (name == "no_commands") {
    arguments.allows_commands = false;
  } else if (name == "noclone") {
    arguments.mount.transport.clones = false;
  } else if (name == "allow_other" || name == "no_allow_other") {
    SetAllowOther(arguments, name == "allow_other");
  } else if (name == "root_squash") {
    arguments.squash.whom = Whom::kRoot;
  } else if (name == "all_squash") {
    arguments.squash.whom = Whom::kAll;
  } else if (name == "no_root_squash") {
    if (arguments.squash.whom == Whom::kRoot) arguments.squash.whom = Whom::kNone;
  } else if (name == "no_all_squash") {
    if (arguments.squash.whom == Whom::kAll) arguments.squash.whom = Whom::kNone;
  } else if (name == "remount") {
    arguments.remount = true;
  } else {
    return false;
  }
  return true;
}

// True if the word says nothing else.
bool ApplyAccessTimes(AccessTimeRule& rule, std::string_view word) {
  if (word == "strictatime") rule = AccessTimeRule::kAlways;
  if (word == "relatime" || word == "atime") rule = AccessTimeRule::kRelative;
  if (word == "noatime") rule = AccessTimeRule::kNever;
  return word == "strictatime" || word == "relatime";
}

Status ApplyWord(MountArguments& arguments, std::string_view word) {
  if (word == "_netdev") arguments.netdev = true;
  if (word.empty() || IsForOthers(word) || IsFromMountTable(word)) return OkStatus();
  size_t equals = word.find('=');
  std::string name(word.substr(0, equals));
  std::replace(name.begin(), name.end(), '-', '_');
  if (equals != std::string_view::npos) {
    return ApplySetting(arguments, name, word.substr(equals + 1));
  }
  if (ApplyAccessTimes(arguments.mount.access_times, name)) return OkStatus();
  if (ApplyToKernel(arguments.kernel, name) || ApplySwitch(arguments, name)) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument, "unknown mount option '{}'", word);
}

bool HasWord(const std::vector<std::string>& words, std::string_view word) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

bool UsersMayAllowOthers(const std::string& fuse_conf) {
  std::ifstream file(fuse_conf);
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line);
    std::string word;
    if (words >> word && word == "user_allow_other") return true;
  }
  return false;
}

}  // namespace

Result<MountArguments> ParseMountArguments(std::string_view source, std::string_view options,
                                           bool sloppy) {
  if (source.starts_with('/')) {
    return Fail(ErrorCode::kInvalidArgument, "no metaserver in source '{0}'; did you mean ':{0}'?",
                source);
  }
  MountArguments arguments;
  MountSource what = SplitMountSource(source);
  for (const std::string& server : what.servers) {
    ASSIGN_OR_RETURN(Address address, ParseAddress(server, kMetaserverPort));
    arguments.mount.metaservers.push_back(std::move(address));
  }
  arguments.mount.place.directory = std::move(what.directory);
  for (const std::string& word : SplitMountWords(options)) {
    Status applied = ApplyWord(arguments, word);
    if (!sloppy) RETURN_IF_ERROR(applied);
  }
  // mount(8) adds "rw" by itself, so that word is no contradiction.
  if (arguments.mount.buffers.consistency.level != Consistency::kStrong) {
    ApplyToKernel(arguments.kernel, "ro");
  }
  if (HasWord(arguments.kernel, "ro")) arguments.mount.access_times = AccessTimeRule::kNever;
  if (HasWord(arguments.kernel, "sync") || HasWord(arguments.kernel, "dirsync")) {
    arguments.mount.buffers.queue_changes = false;
  }
  return arguments;
}

Status CompleteFor(uint32_t user, const std::string& fuse_conf, MountArguments& arguments) {
  std::vector<std::string>& words = arguments.kernel;
  if (user == 0) {
    // libfuse leaves both out unless they are asked for.
    if (!HasWord(words, "nosuid")) words.emplace_back("suid");
    // With users squashed the kernel does not check who opens a device.
    const bool devices = !HasWord(words, "nodev") && !arguments.squash.IsOn();
    if (devices) words.emplace_back("dev");
    if (!arguments.only_owner) SetAllowOther(arguments, true);
    return OkStatus();
  }
  if (!HasWord(words, "allow_other") || UsersMayAllowOthers(fuse_conf)) return OkStatus();
  return Status::Error(ErrorCode::kPermission,
                       "only root may use allow_other: omit the option, or ask root to add the "
                       "line 'user_allow_other' to {}",
                       fuse_conf);
}

void ResolvePaths(MountArguments& arguments, const std::filesystem::path& directory) {
  for (std::string* path :
       {&arguments.tls.ca, &arguments.tls.certificate, &arguments.tls.key, &arguments.log.file}) {
    if (!path->empty()) *path = (directory / *path).string();
  }
}

}  // namespace cairn
