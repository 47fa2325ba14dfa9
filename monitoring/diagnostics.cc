#include "monitoring/diagnostics.h"

#include <utility>

#include "common/logging.h"
#include "rpc/peer_trust.h"

namespace cairn {
namespace {

Status CheckAdministrator(const PeerIdentity& peer) {
  if (IsTrusted(peer)) return OkStatus();
  return Status::Error(ErrorCode::kPermission, "user {} is not permitted to administer the cluster",
                       peer.uid);
}

}  // namespace

Diagnostics::Diagnostics(std::string configuration, std::string log_level, Probes probes)
    : configuration_(std::move(configuration)),
      configured_level_(std::move(log_level)),
      probes_(std::move(probes)) {}

void Diagnostics::Register(Dispatcher& dispatcher) {
  dispatcher.Handle<v1::SetLogLevelRequest, v1::SetLogLevelResponse>(
      v1::ADMIN_SET_LOG_LEVEL, [this](const auto& call) {
        const Status allowed = CheckAdministrator(call.peer());
        allowed.ok() ? call.Finish(ChangeLogLevel(call.request())) : call.Fail(allowed);
      });
  dispatcher.Handle<v1::GetDiagnosticsRequest, v1::GetDiagnosticsResponse>(
      v1::ADMIN_GET_DIAGNOSTICS, [this](const auto& call) {
        const Status allowed = CheckAdministrator(call.peer());
        if (!allowed.ok()) return call.Fail(allowed);
        worker_.Submit(call.deadline(), [this, call] { call.Reply(Collect()); });
      });
}

Result<v1::SetLogLevelResponse> Diagnostics::ChangeLogLevel(const v1::SetLogLevelRequest& request) {
  if (request.seconds() == 0 || request.seconds() > kMaxLevelSeconds) {
    return Fail(ErrorCode::kInvalidArgument,
                "the duration of a log level change must be from 1 second to 7 days, not {} s",
                request.seconds());
  }
  absl::MutexLock lock(&mu_);
  RETURN_IF_ERROR(SetLogLevel(request.level()));
  LOG_WARN("log level changed level={} seconds={}", request.level(), request.seconds());
  worker_.RunAfter(std::chrono::seconds(request.seconds()),
                   [this, change = ++changes_] { RestoreLogLevel(change); });
  v1::SetLogLevelResponse response;
  response.set_configured_level(configured_level_);
  return response;
}

void Diagnostics::RestoreLogLevel(uint64_t change) {
  absl::MutexLock lock(&mu_);
  if (change != changes_ || !SetLogLevel(configured_level_).ok()) return;
  LOG_WARN("log level restored level={}", configured_level_);
}

v1::GetDiagnosticsResponse Diagnostics::Collect() const {
  v1::GetDiagnosticsResponse response;
  response.set_version(CAIRN_VERSION);
  response.set_configuration(configuration_);
  response.set_log(RecentLog());
  response.set_metrics(probes_.MetricsText());
  return response;
}

}  // namespace cairn
