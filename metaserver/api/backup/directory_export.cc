#include "metaserver/api/backup/directory_export.h"

#include <fcntl.h>
#include <google/protobuf/util/delimited_message_util.h>
#include <sys/file.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <utility>
#include <vector>

#include "common/data_directory.h"
#include "common/printable.h"
#include "metaserver/api/backup/backup_source.h"
#include "metaserver/leader/group/metaserver_address.h"
#include "metaserver/runtime/replicated_state.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/state_hash.h"
#include "raft/storage/log_storage.h"
#include "raft/storage/snapshot_file.h"

namespace cairn {
namespace {

constexpr size_t kReplayBatchBytes = size_t{4} << 20;

// The lock keeps the metaserver from starting while its files are copied. Unlike DirectoryLock it
// writes nothing, so the directory may be on a read-only file system.
Result<Descriptor> LockForReading(const std::string& directory) {
  const std::string path = directory + "/lock";
  Descriptor lock(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!lock.is_open() && errno == ENOENT) return lock;
  if (lock.is_open() && ::flock(lock.get(), LOCK_SH | LOCK_NB) == 0) return lock;
  if (errno != EWOULDBLOCK) return Fail(Status::FromErrno(errno, path));
  return Fail(ErrorCode::kInUse, "{} is in use: stop its server first", directory);
}

Result<IdentityFile> LoadMetaserverIdentity(const std::string& directory) {
  FileSystem& files = PosixFiles();
  RETURN_IF_ERROR(files.List(directory));
  if (!files.Exists(directory + "/identity")) {
    return Fail(ErrorCode::kInvalidArgument,
                "{} is not a metaserver directory: the file 'identity' is missing", directory);
  }
  ASSIGN_OR_RETURN(IdentityFile file, LoadIdentityFile(files, directory));
  if (file.role != kMetaserverRole) {
    return Fail(ErrorCode::kInvalidArgument, "{} is the directory of a {}, not of a metaserver",
                directory, file.role);
  }
  if (file.identity.cluster_id.empty()) {
    return Fail(ErrorCode::kInvalidArgument, "the metaserver in {} has never joined a cluster",
                directory);
  }
  return file;
}

// Returns the identity that belongs to the copy.
Result<IdentityFile> CopyStateAndLog(const std::string& directory, const std::string& scratch) {
  ASSIGN_OR_RETURN(const Descriptor lock, LockForReading(directory));
  ASSIGN_OR_RETURN(IdentityFile file, LoadMetaserverIdentity(directory));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, PosixFiles().List(directory));
  for (const std::string& name : names) {
    if (name != "log" && !name.starts_with("state")) continue;
    std::error_code error;
    const std::filesystem::path from = std::filesystem::path(directory) / name;
    std::filesystem::copy(from, std::filesystem::path(scratch) / name,
                          std::filesystem::copy_options::recursive, error);
    if (!error) continue;
    return Fail(Status::FromErrno(error.value(),
                                  fmt::format("copy {} to {} (set $TMPDIR to use another location)",
                                              from.string(), scratch)));
  }
  return file;
}

Status CheckRowsAgainstHash(const ReadView& view) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  ASSIGN_OR_RETURN(const uint64_t hash, HashOf(view));
  if (hash == state.state_hash()) return OkStatus();
  return Status(ErrorCode::kCorruption, "metadata checksum mismatch");
}

// The metaserver may have stopped while it installed a snapshot from its leader.
Status InstallReceivedSnapshot(const std::string& log, StateMachine& machine) {
  const auto reader = SnapshotFileReader::Open(log, PosixFiles());
  if (!reader) return reader.error().code() == ErrorCode::kNotFound ? OkStatus() : reader.error();
  const raft::SnapshotPoint point = (*reader)->point();
  return point.index > machine.Applied().index ? machine.Install(point, **reader) : OkStatus();
}

Status FindLastChange(LogStorage& log, v1::SnapshotHeader& header) {
  for (LogIndex index = log.last_index(); index >= log.first_index(); --index.value) {
    ASSIGN_OR_RETURN(const std::vector<LogEntry> entries, log.ReadEntries(index, 1));
    v1::Command command;
    if (entries.front().kind != EntryKind::kCommand) continue;
    if (!command.ParseFromString(entries.front().command)) continue;
    *header.mutable_time() = command.time();
    break;
  }
  return OkStatus();
}

// A member learns of a commit later than the client does, so no entry may be left out. One that
// was never committed belongs to a request without an answer, which is allowed to have run.
// kCorruption: the end of the log is lost, and the entries before it have been applied.
Status ReplayWholeLog(const std::string& directory, StateMachine& machine,
                      v1::SnapshotHeader& header) {
  ASSIGN_OR_RETURN(const bool has_log, LogStorage::Exists(PosixFiles(), directory));
  if (!has_log) return Status(ErrorCode::kCorruption, "its log is missing");
  const raft::SnapshotPoint start = machine.Applied();
  LogStorageOptions options;
  options.applied = start.index;
  options.on_damage = DamagePolicy::kRefetch;
  ASSIGN_OR_RETURN(const auto log, LogStorage::Open(directory, PosixFiles(), options));
  // Such a log is older than the snapshot that the state came from.
  if (start.index != LogIndex() && log->TermAt(start.index).value_or(start.term) != start.term) {
    return OkStatus();
  }
  while (machine.Applied().index < log->last_index()) {
    const LogIndex next(machine.Applied().index.value + 1);
    ASSIGN_OR_RETURN(const auto entries, log->ReadEntries(next, kReplayBatchBytes));
    machine.Apply(entries);
  }
  header.mutable_origin()->set_unapplied_entries(machine.Applied().index.value - start.index.value);
  RETURN_IF_ERROR(FindLastChange(*log, header));
  if (log->lost() <= log->last_index()) return OkStatus();
  return Status::Error(ErrorCode::kCorruption,
                       "its log is truncated: it previously reached entry {}", log->lost());
}

// Notes damage in the header and goes on, because the state is sound without the rest.
Status CatchUpWithLog(const std::string& log, StateMachine& machine, v1::SnapshotHeader& header) {
  for (const Status& step :
       {InstallReceivedSnapshot(log, machine), ReplayWholeLog(log, machine, header)}) {
    if (step.ok()) continue;
    if (step.code() != ErrorCode::kCorruption) return step;
    header.mutable_origin()->set_damage(Printable(step.message()));
  }
  const raft::Membership members = machine.Applied().membership;
  for (const ServerId id : members.All()) {
    v1::MetaserverMember& member = *header.mutable_origin()->add_members();
    member.set_server(id.value);
    ASSIGN_OR_RETURN(*member.mutable_address(), ParseMetaserver(*members.AddressOf(id)));
  }
  return OkStatus();
}

Status CompleteHeader(const ReadView& view, const IdentityFile& file, v1::SnapshotHeader& header) {
  ASSIGN_OR_RETURN(*header.mutable_state(), LoadState(view));
  const v1::StateRecord& state = header.state();
  if (state.has_restore()) {
    return Status(
        ErrorCode::kInvalidArgument,
        "it contains an unconfirmed restore; start again from the original backup or directory");
  }
  if (state.cluster_id() != file.identity.cluster_id) {
    return Status::Error(ErrorCode::kCorruption, "it holds no metadata of cluster {}",
                         file.identity.cluster_id);
  }
  header.mutable_origin()->set_server(file.identity.server.value);
  header.set_id(fmt::format("{}-{}-{:016x}", state.applied_term(), state.applied_index(),
                            state.state_hash()));
  return OkStatus();
}

// No group gets an epoch, because the lost members may have let the disks write in any.
Status ExportRows(std::unique_ptr<ReadView> view, const BackupSink& sink) {
  ViewRows rows(std::move(view));
  v1::SnapshotRecord record;
  uint64_t row_count = 0;
  while (true) {
    ASSIGN_OR_RETURN(*record.mutable_block(), ReadBackupBlock(rows, {}));
    if (record.block().rows().empty()) break;
    row_count += static_cast<uint64_t>(record.block().rows_size());
    RETURN_IF_ERROR(sink(record));
  }
  record.set_end(row_count);
  return sink(record);
}

Status ExportCopy(const std::string& copy, const IdentityFile& file, const BackupSink& sink) {
  const SystemClock clock;
  StateMachine* machine = nullptr;
  const OpenLog without_log = [&](StateMachine& opened, LeadershipObserver&) {
    machine = &opened;
    return Result<std::unique_ptr<ReplicatedLog>>(nullptr);
  };
  auto home = MakeLevelDbHome(copy, PosixFiles(), /*unclean_boot=*/!file.clean);
  ASSIGN_OR_RETURN(const auto state, OpenReplicatedState(std::move(home), without_log, clock));
  // This comes first, because applying an entry to unreadable rows ends the process.
  RETURN_IF_ERROR(CheckRowsAgainstHash(*state->View()));
  v1::SnapshotRecord first;
  RETURN_IF_ERROR(CatchUpWithLog(copy + "/log", *machine, *first.mutable_header()));
  RETURN_IF_ERROR(CompleteHeader(*state->View(), file, *first.mutable_header()));
  RETURN_IF_ERROR(sink(first));
  return ExportRows(state->View(), sink);
}

}  // namespace

Status ExportDirectory(const std::string& directory, const std::string& scratch,
                       const BackupSink& sink) {
  ASSIGN_OR_RETURN(const IdentityFile file, CopyStateAndLog(directory, scratch));
  Status status = ExportCopy(scratch, file, sink);
  if (status.ok()) return status;
  const bool damaged = status.code() == ErrorCode::kCorruption;
  return Status::Error(status.code(), "{} {}: {}{}", directory,
                       damaged ? "is corrupt" : "cannot be used", status.message(),
                       damaged ? "; use another metaserver's directory, or restore a backup" : "");
}

Status ExportDirectoryTo(const std::string& directory, int descriptor) {
  std::error_code error;
  std::string scratch = std::filesystem::temp_directory_path(error) / "cairn-export-XXXXXX";
  if (error) return Status::FromErrno(error.value(), "$TMPDIR");
  if (::mkdtemp(scratch.data()) == nullptr) return Status::FromErrno(errno, scratch);
  Status status = ExportDirectory(directory, scratch, [&](const v1::SnapshotRecord& record) {
    const bool written =
        google::protobuf::util::SerializeDelimitedToFileDescriptor(record, descriptor);
    return written ? OkStatus() : Status::FromErrno(errno, "write the backup");
  });
  std::filesystem::remove_all(scratch, error);
  return status;
}

}  // namespace cairn
