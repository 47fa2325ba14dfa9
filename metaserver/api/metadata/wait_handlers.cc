// Tells a mount which other mounts and disks it waits for (decision 0064).
#include <algorithm>

#include "cairn/v1/diagnosis.pb.h"
#include "common/printable.h"
#include "metaserver/api/metadata/pipeline.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

using ExplainCall = PendingRequest<v1::ExplainWaitsRequest, v1::ExplainWaitsResponse>;

constexpr int kMaxExplainedFiles = 8;
constexpr int kMaxHoldersPerFile = 2;  // The waiter itself may hold one of the locks.

v1::Blocker DescribeBlocker(const ReadView& view, const ExplainCall& call, InodeId inode,
                            SessionId holder, uint32_t pid = 0) {
  v1::Blocker blocker;
  blocker.set_inode(inode.value);
  const auto session =
      LoadRow<v1::SessionRecord>(view, schema::SessionKey(holder)).value_or(std::nullopt);
  const v1::Export* rule = call.principal().export_rule();
  if (!session || (rule != nullptr && session->export_serial() != rule->serial())) return blocker;
  blocker.set_host(Printable(session->host(), 100));
  blocker.set_mount_point(Printable(session->mount_point(), 200));
  blocker.set_pid(pid);
  return blocker;
}

void HandleExplainWaits(const HandlerParts& parts, const ExplainCall& call) {
  const v1::ExplainWaitsRequest& request = call.request();
  const std::unique_ptr<ReadView> view = parts.state.View();
  v1::ExplainWaitsResponse response;
  parts.groups.DescribeServers(request.lists_chunkservers(), response);
  for (const LeaseWaits::Summary& wait : parts.leases.RecentWaitsOf(
           call.session(), std::chrono::milliseconds(request.interval_ms()))) {
    if (response.leases_size() == kMaxExplainedFiles) break;
    v1::Blocker& lease = *response.add_leases() =
        DescribeBlocker(*view, call, wait.inode, wait.holder);
    lease.set_waits(wait.waits);
    lease.set_time_share(wait.time_share);
  }
  for (int i = 0; i < std::min(request.locked_inodes_size(), kMaxExplainedFiles); ++i) {
    const InodeId inode(request.locked_inodes(i));
    const bool is_open =
        parts.sessions.IsReclaimed(call.session()) && parts.sessions.MayHold(call.session(), inode);
    const auto locks =
        LoadRow<v1::LockRecord>(*view, schema::LockKey(inode)).value_or(std::nullopt);
    if (!locks || (call.principal().is_confined() && !is_open)) continue;
    for (int n = 0; n < std::min(locks->held_size(), kMaxHoldersPerFile); ++n) {
      const v1::LockEntry& lock = locks->held(n);
      *response.add_locks() =
          DescribeBlocker(*view, call, inode, SessionId(lock.session()), lock.pid());
    }
  }
  call.Reply(response);
}

}  // namespace

void RegisterWaitHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::FILES_EXPLAIN_WAITS, Effect::kQuery, HandleExplainWaits);
}

}  // namespace cairn
