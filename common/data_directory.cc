#include "common/data_directory.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>
#include <vector>

#include "common/crc32c.h"
#include "common/file_presence.h"
#include "common/hash.h"

namespace cairn {
namespace {

constexpr std::string_view kTitle = "cairn data directory";
constexpr size_t kDiskUuidBytes = 16;
constexpr size_t kMaxIdentityBytes = 4096;
constexpr size_t kMaxDamageBytes = 255;

using Fields = std::map<std::string, std::string, std::less<>>;

std::string WithChecksum(std::string text) {
  text += fmt::format("crc32c {:08x}\n", Crc32c(text.data(), text.size()));
  return text;
}

// The lines "key value" between the title and the checksum.
Result<Fields> ParseFields(std::string_view text, const std::string& path) {
  const size_t last_line = text.rfind("crc32c ");
  if (text.size() > kMaxIdentityBytes || !text.starts_with(kTitle) ||
      last_line == std::string_view::npos ||
      text != WithChecksum(std::string(text.substr(0, last_line)))) {
    return Fail(ErrorCode::kCorruption, "{} is not a valid data directory identity file", path);
  }
  Fields fields;
  std::string_view rest = text.substr(0, last_line);
  rest.remove_prefix(rest.find('\n') + 1);
  while (!rest.empty()) {
    const size_t end = rest.find('\n');
    const std::string_view line = rest.substr(0, end);
    const size_t space = line.find(' ');
    if (end == std::string_view::npos || space == std::string_view::npos) {
      return Fail(ErrorCode::kCorruption, "{}: line '{}' has no value", path, line);
    }
    fields.emplace(line.substr(0, space), line.substr(space + 1));
    rest.remove_prefix(end + 1);
  }
  return fields;
}

Result<uint64_t> NumberOf(const Fields& fields, std::string_view key, const std::string& path) {
  const auto found = fields.find(key);
  uint64_t value = 0;
  if (found != fields.end()) {
    const char* end = found->second.data() + found->second.size();
    const auto parsed = std::from_chars(found->second.data(), end, value);
    if (parsed.ec == std::errc() && parsed.ptr == end) return value;
  }
  return Fail(ErrorCode::kCorruption, "{}: field '{}' is missing or not a number", path, key);
}

std::string TextOf(const Fields& fields, std::string_view key) {
  const auto found = fields.find(key);
  return found == fields.end() ? std::string() : found->second;
}

bool FitsIdentityFile(const std::string& cluster_id) {
  const bool printable = cluster_id.find_first_of(" \n") == std::string::npos;
  return printable && !cluster_id.empty() && cluster_id.size() <= 128;
}

std::string FailureFile(const std::string& directory) {
  return directory + "/disk-failed";
}

// Its absence is the record, because removing a file is what still works on a full disk.
std::string IntactCacheFile(const std::string& directory) {
  return directory + "/cache-intact";
}

Status ParseFaultRecords(const Fields& fields, const std::string& path, IdentityFile& file) {
  file.mount_id = TextOf(fields, "mount");
  file.cache_boot = TextOf(fields, "cache");
  if (file.cache_boot.empty()) file.cache_boot = file.boot_id;
  file.damage = TextOf(fields, "damage").substr(0, kMaxDamageBytes);
  for (const auto& [key, value] :
       {std::pair("losses", &file.cache_losses), std::pair("stamp", &file.stamp.number),
        std::pair("token", &file.stamp.token), std::pair("offer", &file.stamp.offer)}) {
    if (!fields.contains(key)) continue;
    ASSIGN_OR_RETURN(*value, NumberOf(fields, key, path));
  }
  return OkStatus();
}

std::string IdentityText(const IdentityFile& file) {
  std::string text = fmt::format(
      "{}\nformat {}\nrole {}\ncluster {}\nserver {}\ndisk {}\nincarnation {}\nboot {}\nclean {}\n",
      kTitle, file.format, file.role, file.identity.cluster_id, file.identity.server,
      file.disk_uuid, file.incarnation, file.boot_id, file.clean ? 1 : 0);
  if (file.format >= kFaultRecordsClusterVersion) {
    text += fmt::format("mount {}\ncache {}\nlosses {}\n", file.mount_id, file.cache_boot,
                        file.cache_losses);
    if (file.role == kChunkserverRole) {
      text += fmt::format("stamp {}\ntoken {}\noffer {}\ndamage {}\n", file.stamp.number,
                          file.stamp.token, file.stamp.offer, file.damage);
    }
  }
  return WithChecksum(std::move(text));
}

// Returns false if the file has an offer already, or cannot store one.
bool DrawOffer(IdentityFile& file) {
  if (file.format < kFaultRecordsClusterVersion || file.role != kChunkserverRole) return false;
  if (file.stamp.offer != 0) return false;
  file.stamp.offer = RandomBits() | 1;
  return true;
}

}  // namespace

bool IsMarkedFailed(FileSystem& files, const std::string& directory) {
  return files.Exists(FailureFile(directory));
}

// In an older format, only a new boot id tells the cluster that a disk has lost unsynced writes.
Status CheckMayClearMark(const IdentityFile& file, const std::string& boot_id) {
  const bool needs_reboot = file.format < kFaultRecordsClusterVersion &&
                            file.role == kChunkserverRole && file.boot_id == boot_id;
  if (!needs_reboot) return OkStatus();
  return Status(ErrorCode::kNotSupported,
                "the disk failed before cluster version 3, so restart its host first");
}

Status ClearFailureMark(FileSystem& files, const std::string& directory,
                        const std::string& boot_id) {
  ASSIGN_OR_RETURN(IdentityFile file, LoadIdentityFile(files, directory));
  RETURN_IF_ERROR(CheckMayClearMark(file, boot_id));
  file.clean = false;
  file.boot_id = "unknown";
  ++file.cache_losses;
  RETURN_IF_ERROR(ReplaceFile(files, directory + "/identity", IdentityText(file)));
  RETURN_IF_ERROR(files.Remove(FailureFile(directory)));
  return files.SyncDirectory(directory);
}

Result<IdentityFile> LoadIdentityFile(FileSystem& files, const std::string& directory) {
  const std::string path = directory + "/identity";
  ASSIGN_OR_RETURN(const std::string text, LoadFile(files, path));
  ASSIGN_OR_RETURN(const Fields fields, ParseFields(text, path));
  ASSIGN_OR_RETURN(const uint64_t version, NumberOf(fields, "format", path));
  if (version < kFirstClusterVersion || version > kMaxClusterVersion) {
    return Fail(ErrorCode::kUnimplemented,
                "{} has format {}, but this program supports formats {} to {}: install the release "
                "that the rest of the cluster runs",
                directory, version, kFirstClusterVersion, kMaxClusterVersion);
  }
  IdentityFile file;
  ASSIGN_OR_RETURN(const uint64_t server, NumberOf(fields, "server", path));
  ASSIGN_OR_RETURN(file.incarnation.value, NumberOf(fields, "incarnation", path));
  ASSIGN_OR_RETURN(const uint64_t clean, NumberOf(fields, "clean", path));
  std::string cluster = TextOf(fields, "cluster");
  if (server > UINT32_MAX || cluster.empty() != (server == 0) ||
      file.incarnation.value == UINT64_MAX) {
    return Fail(ErrorCode::kCorruption,
                "{} has an invalid identity: server {}, cluster '{}', incarnation {}", path, server,
                cluster, file.incarnation);
  }
  file.format = static_cast<uint32_t>(version);
  file.role = TextOf(fields, "role");
  file.identity = {std::move(cluster), ServerId(static_cast<uint32_t>(server))};
  file.disk_uuid = TextOf(fields, "disk");
  file.boot_id = TextOf(fields, "boot");
  file.clean = clean != 0;
  RETURN_IF_ERROR(ParseFaultRecords(fields, path, file));
  return file;
}

DataDirectory::DataDirectory(FileSystem& files, std::string path, std::string_view role,
                             std::string boot_id)
    : files_(files), path_(std::move(path)), role_(role), boot_id_(std::move(boot_id)) {}

Result<std::unique_ptr<DataDirectory>> DataDirectory::Open(
    FileSystem& files, const std::string& path, std::string_view role, std::string boot_id,
    const std::function<std::string(const std::string& path)>& mount_id) {
  RETURN_IF_ERROR(files.MakeDirectory(path));
  std::unique_ptr<DataDirectory> directory(
      new DataDirectory(files, path, role, std::move(boot_id)));
  ASSIGN_OR_RETURN(directory->lock_, DirectoryLock::Acquire(path));
  RETURN_IF_ERROR(directory->CheckDisk());
  directory->mount_id_ = mount_id(path);
  ASSIGN_OR_RETURN(const bool has_identity, HasFile(files, path + "/identity"));
  ASSIGN_OR_RETURN(IdentityFile file,
                   has_identity ? directory->Load() : directory->StartNewDirectory());
  directory->disk_uuid_ = file.disk_uuid;
  directory->inherited_offer_ = file.stamp.offer != 0;
  file.incarnation.value += 1;
  file.clean = false;
  DrawOffer(file);
  absl::MutexLock lock(&directory->change_mu_);
  RETURN_IF_ERROR(directory->Save(std::move(file)));
  return directory;
}

Status DataDirectory::CheckDisk() {
  if (!IsMarkedFailed(files_, path_)) return OkStatus();
  const Result<std::string> mark = LoadFile(files_, FailureFile(path_));
  if (!mark && mark.error().code() == ErrorCode::kNotFound) return OkStatus();
  if (!mark && mark.error().code() == ErrorCode::kUnavailable) return mark.error();
  std::string cause = mark.value_or("unknown");
  while (!cause.empty() && cause.back() == '\n') cause.pop_back();
  return Status::Error(ErrorCode::kDiskFailed,
                       "the disk of {0} has failed ({1}). Once the cause is fixed, run 'cairn disk "
                       "readmit {0}' to verify it and return it to service. Do not erase it: it "
                       "may hold the last copy of data. 'cairn health' shows what depends on it",
                       path_, cause);
}

Result<IdentityFile> DataDirectory::Load() {
  ASSIGN_OR_RETURN(IdentityFile file, LoadIdentityFile(files_, path_));
  if (file.role != role_) {
    return Fail(
        ErrorCode::kInvalidArgument,
        "{} is the data directory of a {}, not of a {}: use a separate directory for each server",
        path_, file.role, role_);
  }
  // An older format does not name the mount, so the boot id alone decides.
  const bool names_mount = file.format >= kFaultRecordsClusterVersion;
  const bool remounted = names_mount && (mount_id_.empty() || file.mount_id != mount_id_);
  const bool rebooted = file.boot_id != boot_id_;
  const auto intact = files_.Open(IntactCacheFile(path_), OpenMode::kRead);
  if (!intact && intact.error().code() == ErrorCode::kUnavailable) return Fail(intact.error());
  const bool flush_failed = names_mount && !intact;
  // LevelDB still flushes while it closes, after the stop was marked as clean.
  clean_stop_ = file.clean && !flush_failed;
  unclean_boot_ = !clean_stop_ && (rebooted || remounted || flush_failed);
  if (unclean_boot_ && !rebooted) ++file.cache_losses;
  // An older format would forget the earlier boot at its next start, as if it had lost power.
  if (unclean_boot_ || !names_mount) file.cache_boot = boot_id_;
  // A clean stop left everything durable: what is lost from here on is lost in this boot.
  if (clean_stop_) file.boot_id = boot_id_;
  if (!unclean_boot_) file.mount_id = mount_id_;
  return file;
}

// Rows or chunks without their identity would be taken for those of a new server.
Result<IdentityFile> DataDirectory::StartNewDirectory() {
  for (const char* name : {"state", "chunks", "index"}) {
    ASSIGN_OR_RETURN(const bool is_there, HasDirectory(files_, path_ + "/" + name));
    if (is_there) {
      return Fail(ErrorCode::kInvalidArgument,
                  "{} is not empty: it contains '{}' but no identity file. Choose another "
                  "directory, and keep this one: it may hold the last copy of some data. 'cairn "
                  "health' lists the files that are unreadable without it",
                  path_, name);
    }
  }
  IdentityFile file;
  file.role = role_;
  file.disk_uuid = RandomHex(kDiskUuidBytes);
  file.boot_id = boot_id_;
  file.cache_boot = boot_id_;
  file.mount_id = mount_id_;
  return file;
}

IdentityFile DataDirectory::Current() const {
  absl::MutexLock lock(&mu_);
  return file_;
}

Status DataDirectory::Save(IdentityFile next) {
  RETURN_IF_ERROR(CheckInPlace());
  RETURN_IF_ERROR(ReplaceFile(files_, path_ + "/identity", IdentityText(next)));
  absl::MutexLock lock(&mu_);
  file_ = std::move(next);
  return OkStatus();
}

std::string DataDirectory::cache_id() const {
  absl::MutexLock lock(&mu_);
  if (file_.cache_losses == 0) return file_.cache_boot;
  return fmt::format("{}/{}", file_.cache_boot, file_.cache_losses);
}

Incarnation DataDirectory::incarnation() const {
  absl::MutexLock lock(&mu_);
  return file_.incarnation;
}

DataIdentity DataDirectory::identity() const {
  absl::MutexLock lock(&mu_);
  return file_.identity;
}

Status DataDirectory::SetIdentity(const std::string& cluster_id, ServerId server) {
  if (!FitsIdentityFile(cluster_id) || server.value == 0) {
    return Status::Error(ErrorCode::kInvalidArgument, "invalid identity: cluster '{}', server {}",
                         cluster_id, server);
  }
  absl::MutexLock lock(&change_mu_);
  IdentityFile file = Current();
  if (file.identity.cluster_id == cluster_id && file.identity.server == server) return OkStatus();
  if (!file.identity.cluster_id.empty()) {
    return Status::Error(ErrorCode::kWrongCluster,
                         "{} belongs to server {} of cluster {}, not to server {} of {}", path_,
                         file.identity.server, file.identity.cluster_id, server, cluster_id);
  }
  file.identity = {cluster_id, server};
  return Save(std::move(file));
}

uint32_t DataDirectory::format() const {
  absl::MutexLock lock(&mu_);
  return file_.format;
}

Status DataDirectory::RaiseFormat(uint32_t cluster_version) {
  if (cluster_version > kMaxClusterVersion) {
    return Status::Error(ErrorCode::kNotSupported,
                         "this program supports cluster version {}, not {}: upgrade it",
                         kMaxClusterVersion, cluster_version);
  }
  // Every heartbeat comes here, and must not wait for the flush of another change.
  if (cluster_version <= format()) return OkStatus();
  absl::MutexLock lock(&change_mu_);
  IdentityFile file = Current();
  file.format = std::max(file.format, cluster_version);
  if (file.format >= kFaultRecordsClusterVersion) MarkCacheIntact();
  return Save(std::move(file));
}

Status DataDirectory::ChangeCluster(const std::string& cluster_id) {
  if (!FitsIdentityFile(cluster_id)) {
    return Status::Error(ErrorCode::kInvalidArgument, "invalid cluster ID '{}'", cluster_id);
  }
  absl::MutexLock lock(&change_mu_);
  IdentityFile file = Current();
  file.identity.cluster_id = cluster_id;
  file.stamp = {};
  return Save(std::move(file));
}

Status DataDirectory::MarkRecovered() {
  absl::MutexLock lock(&change_mu_);
  IdentityFile file = Current();
  if (file.format >= kFaultRecordsClusterVersion) MarkCacheIntact();
  if (file.boot_id == boot_id_ && file.mount_id == mount_id_) return OkStatus();
  file.boot_id = boot_id_;
  file.mount_id = mount_id_;
  return Save(std::move(file));
}

// If this fails, the next start is taken for one after a power cut, which is safe.
void DataDirectory::MarkCacheIntact() {
  (void)files_.Open(IntactCacheFile(path_), OpenMode::kCreate).has_value();
  if (cache_lost_) (void)files_.Remove(IntactCacheFile(path_)).ok();
}

Status DataDirectory::MarkCacheLost() {
  cache_lost_ = true;
  if (format() < kFaultRecordsClusterVersion) {
    return Status(ErrorCode::kNotSupported, "recording a failed flush requires cluster version 3");
  }
  RETURN_IF_ERROR(CheckInPlace());
  const Status removed = files_.Remove(IntactCacheFile(path_));
  return removed.code() == ErrorCode::kNotFound ? OkStatus() : removed;
}

Status DataDirectory::MarkDiskFailed(const Status& cause) {
  RETURN_IF_ERROR(CheckInPlace());
  return ReplaceFile(files_, FailureFile(path_), cause.ToString() + "\n");
}

Status DataDirectory::MarkCleanStop() {
  absl::MutexLock lock(&change_mu_);
  IdentityFile file = Current();
  if (cache_lost_) return Status::Error(ErrorCode::kIoError, "could not flush {}", path_);
  RETURN_IF_ERROR(CheckInPlace());
  if (file.format >= kFaultRecordsClusterVersion) MarkCacheIntact();
  file.boot_id = boot_id_;
  file.clean = true;
  return Save(std::move(file));
}

DiskStamp DataDirectory::stamp() const {
  absl::MutexLock lock(&mu_);
  return file_.stamp;
}

Status DataDirectory::OfferStamp() {
  absl::MutexLock lock(&change_mu_);
  IdentityFile file = Current();
  return DrawOffer(file) ? Save(std::move(file)) : OkStatus();
}

Status DataDirectory::ConfirmStamp(uint64_t number, uint64_t token, bool forget_damage) {
  absl::MutexLock lock(&change_mu_);
  IdentityFile file = Current();
  if (token == 0 || token != file.stamp.offer) return OkStatus();
  file.stamp = {number, token, 0};
  if (forget_damage) file.damage.clear();
  return Save(std::move(file));
}

Status DataDirectory::RaiseIncarnation(Incarnation at_least) {
  if (at_least.value == UINT64_MAX) {
    return Status::Error(ErrorCode::kInvalidArgument, "invalid incarnation {}", at_least);
  }
  absl::MutexLock lock(&change_mu_);
  IdentityFile file = Current();
  if (at_least <= file.incarnation) return OkStatus();
  file.incarnation = at_least;
  return Save(std::move(file));
}

Status DataDirectory::MarkDamaged(const Status& cause) {
  absl::MutexLock lock(&change_mu_);
  IdentityFile file = Current();
  // The cause is one line of the file, and travels in a message that must be valid UTF-8.
  file.damage = cause.message().empty() ? cause.ToString() : cause.message();
  file.damage.resize(std::min(file.damage.size(), kMaxDamageBytes));
  std::ranges::replace_if(file.damage, [](char c) { return c < ' ' || c > '~'; }, '?');
  ++file.cache_losses;  // A cluster that cannot record damage yet does not prefer this disk.
  return Save(std::move(file));
}

std::string DataDirectory::damage() const {
  absl::MutexLock lock(&mu_);
  return file_.damage;
}

}  // namespace cairn
