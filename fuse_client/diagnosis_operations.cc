#include "fuse_client/diagnosis_operations.h"

#include <unistd.h>

#include <algorithm>
#include <set>

#include "absl/strings/numbers.h"
#include "common/printable.h"
#include "fuse_client/command_caller.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/kernel_messages.h"
#include "fuse_client/request_sample.h"
#include "monitoring/diagnostics.h"

namespace cairn::fuse {
namespace {

constexpr int kMaxReportedWaits = 40;
constexpr size_t kMaxReportedPathBytes = 400;

// A call without a recorded cause waits for other threads, which write back or commit for it.
v1::WaitingCall::Cause CauseOfWait(const CallWatch::Waiting& call) {
  constexpr uint32_t kDataRequests[] = {FUSE_READ,      FUSE_WRITE,    FUSE_FLUSH,
                                        FUSE_FSYNC,     FUSE_FSYNCDIR, FUSE_RELEASE,
                                        FUSE_FALLOCATE, FUSE_LSEEK,    FUSE_COPY_FILE_RANGE};
  const uint32_t opcode = call.request.opcode;
  if (call.cause == WaitCause::kQuota) return v1::WaitingCall::QUOTA;
  if (call.cause == WaitCause::kMetaserver) return v1::WaitingCall::METASERVER;
  if (opcode == FUSE_SETLK || opcode == FUSE_SETLKW) return v1::WaitingCall::LOCK;
  return call.cause == WaitCause::kChunkserver || std::ranges::count(kDataRequests, opcode) > 0
             ? v1::WaitingCall::CHUNKSERVER
             : v1::WaitingCall::METASERVER;
}

class MountObservation {
 public:
  MountObservation(const MountContext& mount, StatsViewer viewer)
      : mount_(mount), viewer_(viewer), sample_(std::make_shared<RequestSample>(viewer)) {}

  Result<std::string> Run(Duration interval, bool probes_servers) {
    RequestMeter& meter = *mount_.link->meter();
    if (!meter.AddSample(sample_)) return Fail(ErrorCode::kInUse, "too many observations");
    const auto on_end = [this] {
      sample_->Summarize(mount_.files.ListDirtyFiles(), report_);
      return AddWaitingCalls();
    };
    mount_.files.ObserveServers({interval, probes_servers, [this] { sample_->Start(); }, on_end},
                                report_);
    meter.RemoveSample(sample_);
    if (probes_servers) AddEarlierErrors(meter);
    report_.set_version(CAIRN_VERSION);
    report_.set_is_halted(viewer_.sees_all ? mount_.files.IsHalted()
                                           : mount_.files.IsHaltedFor(viewer_.uid));
    if (report_.has_cluster()) {
      NameBlockedFiles(*report_.mutable_cluster()->mutable_leases());
      NameBlockedFiles(*report_.mutable_cluster()->mutable_locks());
    }
    while (report_.ByteSizeLong() > kMaxReportBytes && report_.servers_size() > 0)
      report_.mutable_servers()->RemoveLast();
    return report_.SerializeAsString();
  }

 private:
  void AddEarlierErrors(RequestMeter& meter) {
    v1::RequestStats& total = *report_.mutable_total();
    if (total.quota_errors() == 0 && meter.HasRecentlyReturned(EDQUOT, sample_->viewer()))
      total.set_quota_errors(1);
    if (total.no_space_errors() == 0 && meter.HasRecentlyReturned(ENOSPC, sample_->viewer()))
      total.set_no_space_errors(1);
  }

  // It begins with a slash if the mount knows it completely.
  std::string PathInMount(InodeId inode) const {
    if (inode == mount_.link->root()) return "/";
    std::string root = mount_.files.DescribePath(mount_.link->root());
    if (root == "/") root.clear();
    const std::string path = mount_.files.DescribePath(inode);
    return Printable(path.starts_with(root + "/") ? path.substr(root.size()) : path,
                     kMaxReportedPathBytes);
  }

  // Returns the files whose locks are awaited.
  std::vector<InodeId> AddWaitingCalls() {
    std::vector<CallWatch::Waiting> waiting = mount_.link->calls().ListWaiting();
    for (const CallWatch::Request& poller : sample_->ListLockPollers()) waiting.push_back({poller});
    std::set<InodeId> locked;
    for (const CallWatch::Waiting& call : waiting) {
      const CallWatch::Request& request = call.request;
      if (!sample_->viewer().Sees(request.uid)) continue;
      report_.set_waiting_count(report_.waiting_count() + 1);
      if (report_.waiting_size() == kMaxReportedWaits) continue;
      v1::WaitingCall& row = *report_.add_waiting();
      const NamedProcess process = NameProcessOf(request.thread);
      row.set_uid(request.uid);
      row.set_pid(process.pid);
      row.set_program(process.program);
      row.set_operation(OperationName(request.opcode));
      row.set_inode(request.inode.value);
      row.set_path(PathInMount(request.inode));
      row.set_waited_us(WholeMicroseconds(SystemClock().Now() - request.began));
      row.set_cause(CauseOfWait(call));
      if (row.cause() == v1::WaitingCall::LOCK) locked.insert(request.inode);
    }
    return {locked.begin(), locked.end()};
  }

  // Of a file that only others have used, a waiting viewer learns just which mount holds it.
  void NameBlockedFiles(google::protobuf::RepeatedPtrField<v1::Blocker>& blockers) const {
    for (v1::Blocker& blocker : blockers) {
      const InodeId inode(blocker.inode());
      const bool is_visible =
          sample_->viewer().sees_all || sample_->HasViewerUsed(inode) ||
          std::ranges::count(report_.waiting(), inode.value, &v1::WaitingCall::inode) > 0;
      is_visible ? blocker.set_path(PathInMount(inode)) : blocker.clear_inode();
    }
    if (report_.waiting_count() > 0) return;
    const auto is_hidden = [](const v1::Blocker& blocker) { return blocker.inode() == 0; };
    blockers.erase(std::remove_if(blockers.begin(), blockers.end(), is_hidden), blockers.end());
  }

  const MountContext& mount_;
  const StatsViewer viewer_;
  const std::shared_ptr<RequestSample> sample_;
  v1::MountReport report_;
};

}  // namespace

bool IsDiagnosisAttribute(std::string_view name) {
  return name.starts_with(kStatsAttribute) || name.starts_with(kDoctorAttribute) ||
         name.starts_with(kLogLevelAttribute);
}

Result<std::string> ReadDiagnosisAttribute(fuse_req_t request, std::string_view name) {
  const auto& mount = *static_cast<const MountContext*>(fuse_req_userdata(request));
  if (mount.diagnostics == nullptr) return Fail(ErrorCode::kNotSupported, "no diagnostics");
  RETURN_IF_ERROR(IdentifyCommandCaller(request));
  const uint32_t uid = KernelLink::CallingUser();
  const StatsViewer viewer{uid, uid == 0 ? CallerOverridesPermissions() : uid == ::geteuid()};
  const size_t dot = name.rfind('.');
  uint32_t number = 0;
  if (!absl::SimpleAtoi(std::string(name.substr(dot + 1)), &number))
    return Fail(ErrorCode::kInvalidArgument, "the name does not end with a number");
  if (!name.starts_with(kLogLevelAttribute)) {
    const Duration interval = std::clamp<Duration>(std::chrono::milliseconds(number),
                                                   kShortestObservation, kLongestObservation);
    return MountObservation(mount, viewer).Run(interval, name.starts_with(kDoctorAttribute));
  }
  if (!viewer.sees_all) return Fail(ErrorCode::kAccessDenied, "only root may change the log level");
  name = name.substr(0, dot);
  v1::SetLogLevelRequest change;
  change.set_level(std::string(name.substr(name.rfind('.') + 1)));
  change.set_seconds(number);
  ASSIGN_OR_RETURN(const auto changed, mount.diagnostics->ChangeLogLevel(change));
  return changed.configured_level();
}

}  // namespace cairn::fuse
