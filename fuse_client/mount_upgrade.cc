#include "fuse_client/mount_upgrade.h"

#include <linux/fuse.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "common/await.h"
#include "common/logging.h"
#include "common/mount_request.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/mount_end.h"
#include "fuse_client/saved_mount.h"
#include "fuse_client/successor.h"
#include "rpc/handover_fields.h"

namespace cairn::fuse {
namespace {

// Syncs between the pauses do not count if they succeed, or a busy cluster would leave no time for
// the longer pauses.
constexpr Duration kUpgradeAttemptsTime = std::chrono::seconds(30);
constexpr Duration kUpgradeAttemptsTimeWithSyncs = std::chrono::minutes(5);
// A pause that does not bring the mount to rest is ended. The next one may last twice as long.
constexpr Duration kFirstPause = std::chrono::milliseconds(500);
constexpr Duration kLongestPause = std::chrono::seconds(8);
constexpr Duration kTimeBetweenPauses = std::chrono::milliseconds(200);
// A recall waits a second for the kernel's changed pages, which a pause holds back.
constexpr Duration kLongestBlockedNotification = std::chrono::milliseconds(200);
// By then the leader has answered the predecessor's last Listen.
constexpr Duration kIdleSocketLife = std::chrono::milliseconds(1200);

UpgradeAnswer MakeUpgradeAnswer(const Status& status, const std::string& previous_version) {
  UpgradeAnswer answer;
  answer.code = static_cast<uint32_t>(status.code());
  previous_version.copy(answer.previous_version.data(), answer.previous_version.size() - 1);
  std::string_view(CAIRN_VERSION).copy(answer.version.data(), answer.version.size() - 1);
  status.message().copy(answer.cause.data(), answer.cause.size() - 1);
  return answer;
}

void ReplyUpgradeFailure(fuse_req_t request, const Status& status) {
  const UpgradeAnswer answer = MakeUpgradeAnswer(status, CAIRN_VERSION);
  fuse_reply_buf(request, reinterpret_cast<const char*>(&answer), sizeof(answer));
}

bool MayPassSoon(const Status& status) {
  return status.code() == ErrorCode::kBusy || IsTransient(status.code());
}

}  // namespace

void AnswerUpgradeRequest(fuse_req_t request, size_t size) {
  MountUpgrade* upgrade = ContextOf(request).upgrade;
  if (size < sizeof(UpgradeAnswer)) {
    size == 0 ? fuse_reply_xattr(request, sizeof(UpgradeAnswer)) : fuse_reply_err(request, ERANGE);
  } else if (KernelLink::CallingUser() != 0 && KernelLink::CallingUser() != geteuid()) {
    ReplyUpgradeFailure(
        request, {ErrorCode::kPermission, "only root and the user who mounted it may do that"});
  } else if (upgrade == nullptr) {
    fuse_reply_err(request, ENODATA);
  } else {
    upgrade->Begin(request);
  }
}

void MountUpgrade::Cancel() {
  stopped_.Notify();
  replies_.Close();
}

MountUpgrade::~MountUpgrade() {
  thread_.Join();
  socket_closer_.Join();
}

void MountUpgrade::Begin(fuse_req_t request) {
  if (is_running_.exchange(true)) {
    return ReplyUpgradeFailure(request, {ErrorCode::kBusy, "another upgrade is in progress"});
  }
  const absl::MutexLock lock(&mu_);
  thread_.Join();
  thread_ = Thread("fuse-upgrade", [this, request, id = KernelLink::CallingRequest()] {
    const Status failure = Run(id);
    LOG_WARN("upgrade failed, the running program goes on cause=\"{}\"", failure);
    is_running_ = false;
    replies_.IfOpen([&] { ReplyUpgradeFailure(request, failure); });
  });
}

bool MountUpgrade::IsMountEnding() const {
  return stopped_.HasBeenNotified() || fuse_session_exited(session_) != 0 ||
         (mount_.end != nullptr && mount_.end->has_begun());
}

Status MountUpgrade::Run(uint64_t request) {
  LOG_INFO("upgrading program={}", launch_.program());
  RETURN_IF_ERROR(CheckSuccessor(launch_, mount_.link->device()));
  socket_closer_.Join();
  KernelNames& names = mount_.link->names();
  names.SetPaused(true);
  const absl::Cleanup resume = [&names] { names.SetPaused(false); };
  Deadline deadline = mount_.files.AwaitBacklog(kUpgradeAttemptsTime);
  const Deadline last = Deadline::After(kUpgradeAttemptsTimeWithSyncs);
  for (Duration pause = kFirstPause;; pause = std::min(2 * pause, kLongestPause)) {
    const Duration left = deadline.Left();
    Status status = PrepareWhileServing(deadline);
    if (status.ok()) {
      deadline = Earlier(last, left);
      status = PauseAndReplace(request, Earlier(deadline, pause));
    }
    if (!MayPassSoon(status)) return status;
    LOG_INFO("upgrade postponed cause=\"{}\"", status);
    if (deadline.Left() < kFirstPause + kTimeBetweenPauses) {
      return {ErrorCode::kDeadlineExceeded, "the mount did not come to rest: " + status.message()};
    }
    AwaitUntil(stopped_, Deadline::After(kTimeBetweenPauses));
    // Programs have gone on writing, so each attempt has a backlog of its own.
    deadline = Earlier(last, mount_.files.AwaitBacklog(deadline.Left()).Left());
  }
}

Status MountUpgrade::Await(const std::function<Status()>& check, Deadline deadline,
                           bool is_paused) {
  Deadline blocked = Deadline::After(kLongestBlockedNotification);
  for (;;) {
    if (IsMountEnding()) return {ErrorCode::kCancelled, "the mount is ending"};
    Status status = check();
    if (status.code() != ErrorCode::kBusy || deadline.Passed()) return status;
    if (!is_paused || !mount_.link->gate().HasWriters()) {
      blocked = Deadline::After(kLongestBlockedNotification);
    }
    if (blocked.Passed()) return {ErrorCode::kBusy, "the kernel is writing mapped pages back"};
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

// The successor could not revoke the names that the kernel has got from this program.
Status MountUpgrade::PrepareWhileServing(Deadline deadline) {
  KernelLink& link = *mount_.link;
  const auto have_names_expired = [&link] {
    const bool has_names = link.names().HasGrants() || link.expirer().IsNotifying();
    return has_names ? Status(ErrorCode::kBusy, "the kernel still caches names") : OkStatus();
  };
  RETURN_IF_ERROR(Await(have_names_expired, deadline, /*is_paused=*/false));
  RETURN_IF_ERROR(mount_.files.SyncAll(deadline));
  const Status settled = mount_.files.SettleForHandover(Earlier(deadline, kFirstPause));
  return MayPassSoon(settled) ? OkStatus() : settled;  // It only shortens the pause.
}

Status MountUpgrade::SettleWhilePaused(Deadline deadline) {
  Status settled;
  absl::Notification done;
  Thread settler("fuse-settle", [&] {
    settled = mount_.files.SettleForHandover(deadline);
    done.Notify();
  });
  const auto is_done = [&done] {
    return done.HasBeenNotified() ? OkStatus()
                                  : Status(ErrorCode::kBusy, "writes are not on disk yet");
  };
  const Status waited = Await(is_done, deadline, /*is_paused=*/true);
  if (!waited.ok()) mount_.link->gate().Open();
  settler.Join();
  return waited.ok() ? settled : waited;
}

Status MountUpgrade::PauseAndReplace(uint64_t request, Deadline deadline) {
  KernelLink& link = *mount_.link;
  const BootTime paused = SystemClock().Now();
  link.gate().Close();
  const absl::Cleanup open = [&link] { link.gate().Open(); };
  const auto have_calls_ended = [&]() -> Status {
    const bool have_stopped = link.gate().HaveReadersStopped();
    RETURN_IF_ERROR(link.calls().ListKept(request));
    const bool have_ended = have_stopped && !link.created().CancelOrIsPending(InodeId());
    return have_ended ? OkStatus() : Status(ErrorCode::kBusy, "a call has not finished");
  };
  RETURN_IF_ERROR(Await(have_calls_ended, deadline, /*is_paused=*/true));
  // The end of a call can leave work for the background, which settling again completes.
  for (;;) {
    RETURN_IF_ERROR(SettleWhilePaused(deadline));
    const auto seal = [&link] {
      return link.gate().TrySeal() ? OkStatus()
                                   : Status(ErrorCode::kBusy, "the kernel is dropping pages");
    };
    RETURN_IF_ERROR(Await(seal, deadline, /*is_paused=*/true));
    Status failure = SaveAndReplace(request, paused);
    link.gate().Unseal();
    if (failure.code() != ErrorCode::kBusy || deadline.Passed()) return failure;
  }
}

Status MountUpgrade::SaveAndReplace(uint64_t request, BootTime paused) {
  v1::MountHandover handover;
  handover.set_format(kHandoverFormat);
  *handover.mutable_launch() = launch_;
  handover.set_upgrade_request(request);
  handover.set_previous_version(CAIRN_VERSION);
  handover.set_paused(SaveTime(paused));
  handover.mutable_connection()->set_file_descriptor(fuse_session_fd(session_));
  handover.mutable_connection()->set_place(place_);
  RETURN_IF_ERROR(SaveMount(mount_, handover));
  if (IsMountEnding()) return {ErrorCode::kCancelled, "the mount is ending"};
  return BecomeSuccessor(std::move(handover));
}

void MountUpgrade::FinishTakeover(const v1::MountHandover& handover) {
  const Status status =
      handover.failure().empty() ? OkStatus() : Status(ErrorCode::kIoError, handover.failure());
  UpgradeAnswer answer = MakeUpgradeAnswer(status, handover.previous_version());
  const Duration pause = SystemClock().Now() - RestoreTime(handover.paused());
  answer.pause_ms = static_cast<uint32_t>(pause / std::chrono::milliseconds(1));
  if (status.ok()) {
    LOG_INFO("upgraded from={} to={} pause_ms={} open_files={}", handover.previous_version(),
             CAIRN_VERSION, answer.pause_ms, handover.files_size());
  } else {
    LOG_WARN("upgrade failed, the previous program goes on cause=\"{}\"", status);
  }
  std::vector<int> sockets(handover.idle_sockets().begin(), handover.idle_sockets().end());
  socket_closer_ = Thread("fuse-sockets", [this, sockets = std::move(sockets)] {
    AwaitUntil(stopped_, Deadline::After(kIdleSocketLife));
    for (const int socket : sockets) ::close(socket);
  });
  fuse_out_header header{
      .len = sizeof(header) + sizeof(answer), .error = 0, .unique = handover.upgrade_request()};
  const std::array<iovec, 2> pieces{{{&header, sizeof(header)}, {&answer, sizeof(answer)}}};
  std::ignore = ::writev(fuse_session_fd(session_), pieces.data(), pieces.size());
}

}  // namespace cairn::fuse
