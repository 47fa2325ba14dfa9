#include "chunkserver/disk_keeper.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "chunkserver/disk_watch.h"
#include "chunkserver/failed_disks.h"
#include "common/await.h"
#include "common/cluster_version.h"
#include "common/file_presence.h"
#include "common/logging.h"
#include "common/shortage_watch.h"

namespace cairn {
namespace {

constexpr Duration kFirstRest = std::chrono::milliseconds(500);
constexpr Duration kLongestRest = std::chrono::seconds(4);
// A new leader knows nothing of a closed disk, so its report is repeated.
constexpr Duration kReportPeriod = std::chrono::seconds(10);
// An opening can take minutes, and must not keep the other disks from a clean stop.
constexpr Duration kOpeningWaitAtStop = std::chrono::seconds(5);

}  // namespace

DiskKeeper::DiskKeeper(std::string directory, FileSystem& files, MetaserverCaller& metaserver,
                       Opener open, EndConnections end_connections, DiskWatch* watch)
    : directory_(std::move(directory)),
      files_(files),
      metaserver_(metaserver),
      open_(std::move(open)),
      end_connections_(std::move(end_connections)),
      watch_(watch),
      identity_(LoadIdentityOrSpare(files_, directory_)),
      opener_("disk-opener", [this] { OpenAtStart(); }) {}

void DiskKeeper::OpenAtStart() {
  OpenDisk();
  std::optional<DiskJoin> waiting;
  {
    absl::MutexLock lock(&mu_);
    opening_ = false;
    if (!cause_.ok() && !leaving_) waiting = join_;
  }
  if (waiting && waiting->held_back) waiting->held_back();
}

bool DiskKeeper::AwaitOpening(Deadline deadline) const {
  absl::MutexLock lock(&mu_);
  const auto has_ended = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !opening_; };
  return AwaitUntil(mu_, has_ended, deadline);
}

bool DiskKeeper::is_opening() const {
  absl::ReaderMutexLock lock(&mu_);
  return opening_;
}

DiskKeeper::~DiskKeeper() {
  Leave();
  // The disk may still report its end while it is destroyed.
  TakeDisk().reset();
}

Status DiskKeeper::cause() const {
  absl::ReaderMutexLock lock(&mu_);
  return cause_;
}

DiskServer* DiskKeeper::Disk() const {
  absl::ReaderMutexLock lock(&mu_);
  return disk_.get();
}

std::unique_ptr<DiskServer> DiskKeeper::TakeDisk() {
  absl::MutexLock lock(&mu_);
  return std::move(disk_);
}

bool DiskKeeper::is_paused() const {
  return cause().code() == ErrorCode::kShortage;
}

const Dispatcher& DiskKeeper::dispatcher() const {
  return Disk()->dispatcher();
}

v1::Hello DiskKeeper::MakeHello() const {
  return Disk()->MakeHello();
}

LocalGrants* DiskKeeper::local_grants() const {
  absl::ReaderMutexLock lock(&mu_);
  return cause_.ok() ? disk_->local_grants() : nullptr;
}

ServerId DiskKeeper::id() const {
  absl::ReaderMutexLock lock(&mu_);
  if (cause_.ok()) return disk_->id();
  return identity_.has_value() ? identity_->identity.server : ServerId();
}

bool DiskKeeper::HasLease() const {
  absl::ReaderMutexLock lock(&mu_);
  return cause_.ok() && disk_->HasLease();
}

bool DiskKeeper::Hangs() const {
  if (watch_ != nullptr && watch_->HungFor() > Duration::zero()) return true;
  absl::ReaderMutexLock lock(&mu_);
  if (opening_ && leaving_ && opening_due_.Passed()) return true;
  return connections_due_.has_value() && connections_due_->Passed();
}

bool DiskKeeper::refused() const {
  absl::ReaderMutexLock lock(&mu_);
  return cause_.ok() && disk_->refused();
}

void DiskKeeper::Collect(Scrape& scrape) const {
  const ServerId disk = id();
  absl::ReaderMutexLock lock(&mu_);
  if (cause_.ok()) return disk_->Collect(scrape);
  CollectServing(disk, directory_, false, scrape);
}

void DiskKeeper::Start() {
  {
    absl::MutexLock lock(&mu_);
    if (cause_.ok()) disk_->Start();
    started_ = true;
  }
  thread_ = Thread("disk-keeper", [this] { Run(); });
}

void DiskKeeper::Join(DiskJoin join) {
  {
    absl::MutexLock lock(&mu_);
    if (leaving_) return;
    join_ = join;
    if (cause_.ok()) return disk_->Join(std::move(join));
    if (opening_) return;
  }
  if (join.held_back) join.held_back();
}

void DiskKeeper::Leave() {
  {
    absl::MutexLock lock(&mu_);
    leaving_ = true;
    opening_due_ = Deadline::After(kOpeningWaitAtStop);
  }
  thread_.Join();
  opener_.Join();
  if (DiskServer* disk = Disk()) disk->Leave();
}

void DiskKeeper::StopWorkers() {
  if (DiskServer* disk = Disk()) disk->StopWorkers();
}

Status DiskKeeper::Close() {
  if (DiskServer* disk = Disk()) return disk->Close();
  absl::MutexLock lock(&mu_);
  return was_open_ ? cause_ : OkStatus();
}

void DiskKeeper::Ended(const Status& cause, const IdentityFile& identity) {
  {
    absl::MutexLock lock(&mu_);
    has_ended_ = true;
    identity_ = identity;
  }
  NoteClosed(cause);
}

void DiskKeeper::NoteClosed(const Status& cause) {
  {
    absl::MutexLock lock(&mu_);
    // Each attempt names another file, so only a new kind of cause is worth a line.
    if (std::exchange(cause_, cause).code() == cause.code()) return;
  }
  if (cause.code() == ErrorCode::kShortage) {
    LOG_WARN(
        "disk paused by a resource shortage; it will resume automatically directory={} reason={}",
        directory_, cause.message());
  } else {
    LOG_ERROR("disk is out of service directory={} reason={}", directory_, cause);
  }
}

void DiskKeeper::Run() {
  opener_.Join();
  while (AwaitEnd()) {
    next_report_ = Deadline::After(Duration::zero());
    CloseDisk();
    for (Duration rest = kFirstRest; Disk() == nullptr; rest = std::min(2 * rest, kLongestRest)) {
      ReportWhenDue();
      if (!Rest(rest)) return;
      if (ShouldOpen()) OpenDisk();
    }
  }
}

bool DiskKeeper::AwaitEnd() {
  absl::MutexLock lock(&mu_);
  const auto due = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return leaving_ || !cause_.ok(); };
  mu_.Await(absl::Condition(&due));
  return !leaving_;
}

bool DiskKeeper::Rest(Duration time) {
  absl::MutexLock lock(&mu_);
  return !AwaitUntil(mu_, absl::Condition(&leaving_), Deadline::After(time));
}

// This waits for the door, whose thread another disk that hangs may be holding.
void DiskKeeper::AwaitConnections() {
  {
    absl::MutexLock lock(&mu_);
    connections_due_ = Deadline::After(kDiskHangsAfter);
  }
  end_connections_(*this);
  absl::MutexLock lock(&mu_);
  connections_due_.reset();
}

// The directory stays locked until it says what its next start must know.
void DiskKeeper::CloseDisk() {
  if (Disk() == nullptr) return;
  AwaitConnections();
  const std::unique_ptr<DiskServer> disk = TakeDisk();
  disk->Leave();
  disk->StopWorkers();
  // The other disks of the process may be waiting for this one to join first.
  if (const std::optional<DiskJoin> join = CurrentJoin(); join && join->held_back) {
    join->held_back();
  }
  while (!MayUnlock(disk->Abandon())) {
    ReportWhenDue();
    if (!Rest(kFirstRest)) return;
  }
}

// A directory that was unmounted cannot be written. Once it is back, it opens as after a power cut.
bool DiskKeeper::MayUnlock(const Status& abandoned) {
  if (abandoned.code() != ErrorCode::kStaleHandle) return abandoned.ok();
  const std::optional<IdentityFile> identity = LastIdentity();
  owes_cache_loss_ = identity.has_value() && identity->format >= kFaultRecordsClusterVersion;
  return owes_cache_loss_;
}

Status DiskKeeper::RecordOwedCacheLoss() {
  if (!owes_cache_loss_) return OkStatus();
  ASSIGN_OR_RETURN(const auto directory, DataDirectory::Open(files_, directory_, kChunkserverRole));
  RETURN_IF_ERROR(directory->MarkCacheLost());
  owes_cache_loss_ = false;
  return OkStatus();
}

bool DiskKeeper::ShouldOpen() {
  const ErrorCode code = cause().code();
  if (code == ErrorCode::kCorruption || code == ErrorCode::kUnimplemented) return false;
  if (IsMarkedFailed(files_, directory_)) return false;
  // The mount point of a disk that was unmounted must not become a new one.
  const bool is_new = id() == ServerId() && is_paused();
  return is_new || HasFile(files_, directory_ + "/identity").value_or(false);
}

void DiskKeeper::OpenDisk() {
  if (const Status recorded = RecordOwedCacheLoss(); !recorded.ok()) {
    const bool passes = IsShortage(recorded.code());
    return NoteNotOpened(passes ? Status(ErrorCode::kShortage, recorded.message()) : recorded);
  }
  {
    absl::MutexLock lock(&mu_);
    has_ended_ = false;
  }
  Result<std::unique_ptr<DiskServer>> disk =
      open_([this](const Status& cause, const IdentityFile& identity) { Ended(cause, identity); });
  if (!disk.has_value()) return NoteNotOpened(disk.error());
  absl::MutexLock lock(&mu_);
  disk_ = *std::move(disk);
  if (has_ended_) return;
  if (!opening_) LOG_INFO("disk is back in service directory={}", directory_);
  cause_ = OkStatus();
  was_open_ = true;
  if (started_) disk_->Start();
  if (join_.has_value() && !leaving_) disk_->Join(*join_);
}

void DiskKeeper::NoteNotOpened(const Status& cause) {
  // Whoever readmits a disk holds its lock for a moment longer than its mark is there.
  if (cause.code() == ErrorCode::kInUse && this->cause().code() == ErrorCode::kDiskFailed) return;
  std::optional<IdentityFile> identity = LoadIdentityOrSpare(files_, directory_);
  {
    absl::MutexLock lock(&mu_);
    if (identity.has_value()) identity_ = std::move(identity);
  }
  NoteClosed(cause);
}

std::optional<DiskJoin> DiskKeeper::CurrentJoin() const {
  absl::ReaderMutexLock lock(&mu_);
  return join_;
}

std::optional<IdentityFile> DiskKeeper::LastIdentity() const {
  absl::ReaderMutexLock lock(&mu_);
  return identity_;
}

void DiskKeeper::ReportWhenDue() {
  const std::optional<DiskJoin> join = CurrentJoin();
  if (!join.has_value() || !next_report_.Passed()) return;
  if (Report(join->frames)) next_report_ = Deadline::After(kReportPeriod);
}

bool DiskKeeper::Report(const v1::Endpoint& frames) {
  const std::optional<IdentityFile> identity = LastIdentity();
  return !identity.has_value() || ReportClosedDisk(metaserver_, *identity, cause(), frames);
}

}  // namespace cairn
