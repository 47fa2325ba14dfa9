// What `cairn` asks a mount.
#pragma once

#include <sys/ioctl.h>

#include <array>
#include <chrono>
#include <cstdint>

#include "common/clock.h"

namespace cairn {

// A mount writes back for its timeout, and at most so long. With the reports and the end of its
// session that stays within the 90 s that systemd allows for an unmount.
inline constexpr Duration kLongestWriteBack = std::chrono::seconds(60);

// Reading this extended attribute of any inode has the mount bring all its writes to disk, and
// yields a SyncAnswer. Unlike an ioctl(2) it needs no open(2), which would wait for a metaserver.
inline constexpr char kSyncAttribute[] = "system.cairn.sync";
// This one does the same, but the losses stay new to the caller, whose unmount may yet be refused.
inline constexpr char kSyncBeforeUnmountAttribute[] = "system.cairn.sync_before_unmount";
// This one exists, with an empty value, if a chunkserver has acknowledged a write of the mount
// within kLongestWriteBack. A sync may then take longer than that.
inline constexpr char kDrainingAttribute[] = "system.cairn.draining";

// The texts end at their first NUL. Later releases keep this layout.
struct SyncAnswer {
  // This is 0 if all writes are on disk or lost. Otherwise the mount still has some of them.
  uint64_t unfinished = 0;
  uint64_t lost_files = 0;  // These lie at or below the inode, and are new to the caller.
  uint64_t halted = 0;      // This is 1 from a loss that halts the mount until it is resumed.
  std::array<char, 1000> cause{};
  // One line names each of the first lost files, but only for root and the owner of the mount.
  std::array<char, 3072> paths{};
};

// This attribute syncs only the file, or the files below the directory.
inline constexpr char kSyncBelowAttribute[] = "system.cairn.sync_below";
// Tells the mount that the calling job has cloned this tree, and so depends on its bytes.
inline constexpr char kClonedAttribute[] = "system.cairn.cloned";

// This attribute exists, with an empty value, on a file that has lost writes (decision 0062). It is
// not listed. Removing it accepts the file as it is.
inline constexpr char kIncompleteAttribute[] = "system.cairn.incomplete";
inline constexpr char kIncompleteAdvice[] =
    "Replace or remove all that 'cairn sync --list-incomplete' shows, or use --accept-incomplete";

// Text that tells the next attempt of a job which outputs it must not rely on. Only mounts read it.
// It is kept in the failure record of a queue's job, and in this attribute of a lock file.
using JobHistory = std::array<char, 1024>;
inline constexpr char kHistoryAttribute[] = "user.cairn.history";
inline constexpr char kUnknownHistory[] = "0 0 0";  // An earlier attempt has left none.

struct ScopeRequest {
  uint16_t adopts_orphans = 0;  // The job runs below a subreaper.
  uint16_t includes_all = 0;    // The writes of all processes count.
  uint16_t stores_history = 0;  // The descriptor is of a lock file, which the caller may write.
  uint16_t repeats_work = 0;    // Every attempt of this job writes about the same files.
  uint64_t job = 0;             // Is the same for all attempts.
  JobHistory history{};
};
struct ScopeAnswer {
  SyncAnswer sync;
  JobHistory history{};
};
// These ioctl(2) calls work on any descriptor (decision 0060). From the first on, the mount records
// which files the calling process and its descendants write. The second syncs those files, and
// reports their losses since the first.
inline constexpr unsigned kBeginScopeRequest = _IOW(0xCA, 0x52, ScopeRequest);
inline constexpr unsigned kSyncScopeRequest = _IOR(0xCA, 0x53, ScopeAnswer);

// Release 0.2 knows only this ioctl(2) on a directory. It fails as fsync(2) does.
inline constexpr unsigned kWriteBackRequest = _IO(0xCA, 0x41);

// The mount is to accept changes again after a loss. Returns 1 if it had halted, and 0 otherwise.
// Only root and the user who mounted may ask.
inline constexpr unsigned kResumeRequest = _IO(0xCA, 0x48);

// This ioctl(2) on a directory has the mount make a call of the service Files for the calling user,
// who thus needs no certificate. The mount fills in the caller and the inode. A long request or
// reply travels in parts, so a descriptor serves one call at a time. It also owns the locks that
// its transactions take, until it is closed. Later releases keep this layout.
struct MountCall {
  uint32_t method = 0;  // It is a v1::Method, or 0 to get the next part of the last reply.
  uint32_t code = 0;    // The mount sets it to an ErrorCode. The bytes are its message then.
  uint32_t size = 0;    // So many of the bytes are the request, and then a part of the reply.
  uint32_t left = 0;    // So many bytes of the request, or of the reply, follow in further parts.
  std::array<char, 256> name{};  // The call is about this entry of the directory, if there is one.
  std::array<char, 16000> bytes{};
};
inline constexpr unsigned kCallRequest = _IOWR(0xCA, 0x50, MountCall);
// With this `code` in a request, any signal ends the call with EINTR, and not only a fatal one.
inline constexpr uint32_t kInterruptibleCall = 1;
inline constexpr uint32_t kLongestCallBytes = 1u << 20;  // A request has at most so many.

// The kernel lets an ioctl(2) through a read-only bind mount, but no setxattr(2). So before its
// first change a program sets this attribute of the descriptor to 16 random bytes, which nothing
// stores. A MountCall with the method below and the same bytes then allows changes through it.
inline constexpr char kChangesAttribute[] = "system.cairn.changes";
inline constexpr uint32_t kChangesKeyBytes = 16;
inline constexpr uint32_t kAllowChangesMethod = 0x10000;

// A directory that may be searched but not read has no descriptor for calls. This attribute of it
// yields a key. A MountCall with the method below and that key makes the descriptor of another
// directory stand for it.
inline constexpr char kDirectoryKeyAttribute[] = "system.cairn.directory_key";
inline constexpr uint32_t kRedirectMethod = 0x10001;

// This attribute exists, with an empty value, if the mount cannot see the caller's mounts. The
// paths of a call must then stay within its directory (common/barriers.h).
inline constexpr char kMountsUnknownAttribute[] = "system.cairn.mounts_unknown";

// This stored attribute of a job describes its last failed attempt, in JSON.
inline constexpr char kFailureAttribute[] = "user.cairn.failure";

// This ioctl(2) on a file asks the leader for the token of the flock(2) that the descriptor holds.
// ENOLCK: it holds none, or has lost it. ETIMEDOUT: no leader has answered within two seconds.
// EOPNOTSUPP: the cluster's version has no tokens.
inline constexpr unsigned kLockTokenRequest = _IOR(0xCA, 0x51, uint64_t);

// This ioctl(2) on a file in a snapshot says from which layers its bytes come, from `offset` on and
// for at least one block. Two snapshots of a file are equal where their known layers are
// (decision 0069). EOPNOTSUPP: the file has no layers. Later releases keep this layout.
struct FileOrigins {
  static constexpr uint64_t kUnknownLayer = UINT64_MAX;
  struct Run {
    uint64_t end = 0;    // It begins where the previous one ends.
    uint64_t layer = 0;  // 0 for a hole.
  };
  uint64_t offset = 0;
  uint64_t count = 0;
  std::array<Run, 1000> runs{};
};
inline constexpr unsigned kOriginsRequest = _IOWR(0xCA, 0x54, FileOrigins);

// Reading one of these attributes, with a number of milliseconds appended, observes the mount for
// that long and yields a v1::MountReport. The second also probes all servers. They need no open(2),
// and so work without a metaserver. EBUSY: the user has too many observations running.
inline constexpr char kStatsAttribute[] = "system.cairn.stats.";
inline constexpr char kDoctorAttribute[] = "system.cairn.doctor.";
inline constexpr Duration kShortestObservation = std::chrono::milliseconds(100);
inline constexpr Duration kLongestObservation = std::chrono::seconds(10);
inline constexpr size_t kMaxReportBytes = 64 << 10;  // The kernel's limit for an attribute.
// With "LEVEL.SECONDS" appended, this one changes the log level and yields the configured one.
inline constexpr char kLogLevelAttribute[] = "system.cairn.log_level.";

// Reading this attribute has the mount replace its program (decision 0072), and yields an
// UpgradeAnswer. Only root and the user who mounted may ask. Later releases keep this layout.
inline constexpr char kUpgradeAttribute[] = "system.cairn.upgrade";
inline constexpr Duration kLongestUpgrade = std::chrono::minutes(15);  // On a slow link.
struct UpgradeAnswer {
  uint32_t code = 0;  // An ErrorCode. After an error the previous program is still serving.
  uint32_t pause_ms = 0;
  std::array<char, 64> previous_version{};
  std::array<char, 64> version{};
  std::array<char, 1000> cause{};
};

// This extended attribute tells in seconds, as text, how old what the mount shows of an inode may
// be. It is not listed.
inline constexpr char kAgeAttribute[] = "system.cairn.age";

}  // namespace cairn
