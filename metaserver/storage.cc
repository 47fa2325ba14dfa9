#include "metaserver/storage.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "common/backoff.h"
#include "common/ballast_files.h"
#include "common/cluster_version.h"
#include "common/disk_room.h"
#include "common/logging.h"
#include "common/retired_mark.h"

namespace cairn {

MetaserverStorage::MetaserverStorage(FaultPlan* faults, std::function<void(const Status&)> failed)
    : failed_(std::move(failed)),
      faulty_files_(faults != nullptr ? MakeFaultyFileSystem(PosixFiles(), *faults) : nullptr) {}

Status MetaserverStorage::OpenDirectory(const MetaserverConfig& config, TaskScheduler& tasks) {
  RETURN_IF_ERROR(CheckNotRetired(files(), config.directory));
  // In a place of its own: whatever else lies in the directory is not ours to remove.
  const std::string reserve = config.directory + "/reserve";
  ballast_ = std::make_unique<Ballast>(files(), reserve);
  ballast_->GiveWay();
  ASSIGN_OR_RETURN(directory_, DataDirectory::Open(files(), config.directory, kMetaserverRole));
  (void)files().MakeDirectory(reserve).ok();  // a server on a full disk has to start without
  ballast_->Tend();
  tasks.Add("ballast", {TaskScope::kOnDemand}, [this] { return ballast_->Tend(); }).Wake();
  tasks.Start();
  return OkStatus();
}

Status MetaserverStorage::OpenState(const MetaserverConfig& config, const Clock& clock,
                                    RaftTransport& transport) {
  store_files_.SetDropCache(directory_->unclean_boot());
  const std::string log = config.directory + "/log";
  ASSIGN_OR_RETURN(const bool has_log, LogStorage::Exists(files(), log));
  if (directory_->has_identity() && !has_log) {
    return Status::Error(
        ErrorCode::kCorruption,
        "{} has lost its log and can no longer run as metaserver {}. Keep the directory: it may "
        "hold the last copy of the metadata. If 'cairn meta ls' shows a leader, the others have "
        "all metadata: remove this member, and add one with a new directory",
        config.directory, directory_->identity().server);
  }
  RaftNodeOptions options;
  options.directory = log;
  options.files = &store_files_;
  options.clock = &clock;
  options.storage.segment_bytes = config.log_segment_bytes;
  options.storage.damaged = [this] { damage_.lost_records = true; };
  options.kept_segments = std::max<size_t>(1, config.kept_log_bytes / config.log_segment_bytes);
  options.on_failed = [this](const Status& cause) { EndBecause(cause); };
  const OpenLog open_log =
      [&](StateMachine& machine,
          LeadershipObserver& observer) -> Result<std::unique_ptr<ReplicatedLog>> {
    options.observer = &observer;
    ASSIGN_OR_RETURN(std::unique_ptr<RaftNode> node, RaftNode::Open(options, machine, transport));
    node_ = node.get();
    return std::unique_ptr<ReplicatedLog>(std::move(node));
  };
  auto reserve = std::make_unique<DiskReserve>(
      [this, path = config.directory] { return files().Space(path).transform(WithInodesAsRoom); },
      ballast_.get());
  reserve_ = reserve.get();
  auto home =
      MakeLevelDbHome(config.directory, store_files_, directory_->unclean_boot(),
                      [this](const std::string& path, bool unclean_boot) {
                        return OpenWatchedLevelDbStore(path, unclean_boot, &damage_, &state_files_);
                      });
  ASSIGN_OR_RETURN(state_, OpenReplicatedState(std::move(home), open_log, clock, std::move(reserve),
                                               [this](const Status& cause) { EndBecause(cause); }));
  store_files_.SetDropCache(false);
  return directory_->MarkRecovered();
}

Status MetaserverStorage::FinishOpening(const MetaserverConfig& config, const Status& opened) {
  Status judged = store_files_.Judge(opened);
  if (judged.code() == ErrorCode::kShortage) GiveUpBallast(config.directory);
  return judged;
}

// A quota does not show in the free space, so the ballast does not give way by itself.
void MetaserverStorage::GiveUpBallast(const std::string& path) {
  (void)RemoveBallast(files(), path + "/reserve").has_value();
}

DiskVerdict MetaserverStorage::RecordEnd(const Status& cause) {
  DiskVerdict verdict = RecordDiskFailure(*directory_, store_files_, cause);
  if (verdict.cause.code() != ErrorCode::kShortage) return verdict;
  GiveUpBallast(directory_->path());
  // The restart ends threads in the middle of a flush, whose failure nobody would hear of.
  if (directory_->format() >= kFaultRecordsClusterVersion) {
    verdict.recorded = directory_->MarkCacheLost();
  }
  return verdict;
}

// Whoever starts this server again must not find a disk that seems to work: what the kernel could
// not write it may have forgotten (rule M4). After a shortage it must know whether a flush failed.
Status MetaserverStorage::RememberDiskFailure(const Status& cause) {
  const bool is_of_disk = cause.code() == ErrorCode::kDiskFailed ||
                          cause.code() == ErrorCode::kIoError || store_files_.has_failed_flush();
  if (!is_of_disk && store_files_.Judge(cause).code() != ErrorCode::kShortage) return cause;
  const Deadline deadline = Deadline::After(std::chrono::minutes(10));
  Backoff backoff;
  DiskVerdict verdict = RecordEnd(cause);
  while (verdict.cause.code() == ErrorCode::kShortage && !verdict.recorded.ok() &&
         backoff.Sleep(deadline)) {
    verdict = RecordEnd(cause);
  }
  if (verdict.recorded.ok()) return verdict.cause;
  LOG_ERROR("cannot record the disk failure, exiting reason={}", verdict.recorded);
  std::_Exit(EXIT_FAILURE);
}

void MetaserverStorage::EndBecause(const Status& cause) {
  const Status verdict = RememberDiskFailure(cause);
  failed_(verdict.code() == ErrorCode::kShortage ? verdict : cause);
}

// A server that cannot write the mark ends too, and finds the successor again at its next start.
void MetaserverStorage::Retire(const std::string& successor) {
  const Status marked = MarkRetired(files(), directory_->path(), successor);
  if (!marked.ok()) LOG_ERROR("the directory cannot be marked as retired reason={}", marked);
  failed_(RetiredStatus(directory_->path(), successor));
}

v1::Hello MetaserverStorage::MakeHello() const {
  const DataIdentity identity = directory_->identity();
  v1::Hello hello;
  hello.set_min_version(kProtocolVersion);
  hello.set_max_version(kProtocolVersion);
  hello.set_cluster_id(identity.cluster_id);
  hello.set_server(identity.server.value);
  hello.set_incarnation(directory_->incarnation().value);
  hello.set_role(v1::ROLE_METASERVER);
  return hello;
}

}  // namespace cairn
