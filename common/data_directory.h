// The directory a server keeps everything in, and who it belongs to: cluster, server, role, format
// version, how often it was started and how it was last left (docs/formats/data_directory.md).
// A directory of another cluster or role, or of a newer format, is refused by name.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/boot_id.h"
#include "common/cluster_version.h"
#include "common/file.h"
#include "common/ids.h"
#include "common/mount_id.h"
#include "common/status.h"

namespace cairn {

inline constexpr size_t kMaxClusterIdBytes = 64;

inline constexpr std::string_view kMetaserverRole = "metaserver";
inline constexpr std::string_view kChunkserverRole = "chunkserver";

// MarkDiskFailed() was called on it: nothing opens it until the mark is cleared.
bool IsMarkedFailed(FileSystem& files, const std::string& directory);

struct DataIdentity {
  std::string cluster_id;  // empty until the server belongs to a cluster
  ServerId server;         // 0 until then
};

// What a chunkserver's disk shares with its row on the metaservers (decision 0027).
struct DiskStamp {
  uint64_t number = 0;  // how often it was replaced
  uint64_t token = 0;   // random; 0: there is no stamp yet
  uint64_t offer = 0;   // the next token, which the metaservers may have taken already; 0: none
};

// What the identity file of a directory says.
struct IdentityFile {
  uint32_t format = kFirstClusterVersion;
  std::string role;
  DataIdentity identity;
  std::string disk_uuid;
  Incarnation incarnation{0};
  std::string boot_id;  // the boot in which the stores were last whole
  bool clean = true;
  // The rest is stored from format 3 on.
  std::string mount_id;       // the mount in which the stores were last whole
  std::string cache_boot;     // the boot since which no write was lost, but for `cache_losses`
  uint64_t cache_losses = 0;  // how often unsynced writes may have been lost without a reboot
  DiskStamp stamp;
  std::string damage;
};

// Reads the file without taking the lock or counting a start. Fails as DataDirectory::Open does.
Result<IdentityFile> LoadIdentityFile(FileSystem& files, const std::string& directory);

// kNotSupported: the mark of a failed disk cannot be taken away in this boot.
Status CheckMayClearMark(const IdentityFile& file, const std::string& boot_id = BootId());
// Takes that mark away, so that the next start opens the directory as after a power cut.
// REQUIRES: the directory's lock is held.
Status ClearFailureMark(FileSystem& files, const std::string& directory,
                        const std::string& boot_id = BootId());

// Holds the directory's lock for as long as it lives. Thread-safe.
class DataDirectory {
 public:
  // Makes the directory when it is absent, takes its lock and durably counts this start. An empty
  // directory gets a new disk uuid and waits for its identity.
  // kInUse: another process uses it; kInvalidArgument: another role, or files of a server without
  // their identity file; kUnimplemented: a newer format; kCorruption: the identity does not parse;
  // kDiskFailed: MarkDiskFailed() was called on it, the message says why and what to do.
  // `files` must outlive the object; `boot_id` and `mount_id` are parameters for tests.
  static Result<std::unique_ptr<DataDirectory>> Open(
      FileSystem& files, const std::string& path, std::string_view role,
      std::string boot_id = BootId(),
      const std::function<std::string(const std::string& path)>& mount_id = MountId);

  const std::string& path() const { return path_; }
  const std::string& boot_id() const { return boot_id_; }
  // The same value at two starts shows that no write was lost in between (rule C2). From format 3
  // on it outlives a reboot after a clean stop, which leaves nothing in the page cache to lose.
  std::string cache_id() const;
  const std::string& disk_uuid() const { return disk_uuid_; }
  // Of this start: durable, and higher than that of the start before.
  Incarnation incarnation() const;
  // The start before ended in MarkCleanStop(), or there was none.
  bool clean_stop() const { return clean_stop_; }
  // The machine has booted, the file system may have been mounted again, or a flush has failed,
  // since the stores in here were last known whole (rule M2): what was written and not synced may
  // be gone. Stays true over restarts until MarkRecovered().
  bool unclean_boot() const { return unclean_boot_; }
  DataIdentity identity() const;
  IdentityFile Current() const;
  // See DirectoryLock. Nothing is saved while this fails, for it would replace another identity.
  Status CheckInPlace() const { return lock_->CheckInPlace(); }
  bool has_identity() const { return !identity().cluster_id.empty(); }

  // Durable on return. The same identity again is ok; kWrongCluster names both when it has another.
  Status SetIdentity(const std::string& cluster_id, ServerId server);
  // The cluster version that a program must support to open this directory. A new one has 1.
  uint32_t format() const;
  // Locks out programs that do not support `cluster_version`. Never lowers the format. Durable on
  // return. kNotSupported: this program does not support that version.
  Status RaiseFormat(uint32_t cluster_version);
  // Hands the directory over to a cluster that was restored from a backup of its own one. The
  // server id stays and the stamp goes. Durable on return. REQUIRES: it has an identity.
  Status ChangeCluster(const std::string& cluster_id);
  // The stores have been opened and, after an unclean boot, repaired: from now on what they write
  // counts as written in this boot. Call at each start, after opening the stores.
  Status MarkRecovered();
  // Everything is closed and durable; the last act before the process ends.
  Status MarkCleanStop();
  // The disk cannot be trusted any more: no later start opens the directory, whatever the disk says
  // then. The kernel drops pages it could not write and reads them back as they were. Durable on
  // return; if it fails, nothing keeps the next start away.
  Status MarkDiskFailed(const Status& cause);
  // A flush has failed, so the next start must count as one after a power cut. This needs neither
  // room nor a descriptor. kNotSupported: a format below 3 cannot record it.
  Status MarkCacheLost();

  // The rest is for a chunkserver's disk. Each change is durable on return, or is not made.
  // A start has an offer in its stamp, from format 3 on.
  DiskStamp stamp() const;
  // Returns true if an earlier start drew that offer, so that a copy of the directory may have it.
  bool inherited_offer() const { return inherited_offer_; }
  // Draws an offer unless there is one. Does nothing below format 3.
  Status OfferStamp();
  // Makes the offer the stamp, if `token` is the offer. `forget_damage`: the cluster has noted it.
  Status ConfirmStamp(uint64_t number, uint64_t token, bool forget_damage);
  // Never lowers it. REQUIRES: this start has not joined a cluster.
  Status RaiseIncarnation(Incarnation at_least);
  // The store has lost what was synced. Below format 3 only this start remembers that.
  Status MarkDamaged(const Status& cause);
  // The cause of damage that the cluster has not recorded yet, or nothing.
  std::string damage() const;

 private:
  DataDirectory(FileSystem& files, std::string path, std::string_view role, std::string boot_id);
  Status CheckDisk();
  Result<IdentityFile> Load();
  Result<IdentityFile> StartNewDirectory();
  void MarkCacheIntact();
  // Makes `next` the contents of the file, and then of `file_`.
  Status Save(IdentityFile next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(change_mu_);

  FileSystem& files_;
  const std::string path_;
  const std::string role_;
  const std::string boot_id_;
  std::unique_ptr<DirectoryLock> lock_;
  std::string mount_id_;
  std::string disk_uuid_;
  bool clean_stop_ = true;
  bool unclean_boot_ = false;
  bool inherited_offer_ = false;
  std::atomic<bool> cache_lost_{false};
  // Changes hold `change_mu_` while they write. Readers take only `mu_`, and wait for no flush.
  absl::Mutex change_mu_;  // acquired before mu_
  mutable absl::Mutex mu_;
  IdentityFile file_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
