#include "chunkserver/disk_joiner.h"

#include <utility>

#include "common/await.h"
#include "common/cluster_version.h"
#include "common/logging.h"

namespace cairn {
namespace {

constexpr Duration kJoinWait = std::chrono::seconds(1);
constexpr Duration kRenewalRetry = std::chrono::seconds(2);
constexpr Duration kHeldBackRetry = std::chrono::seconds(1);
constexpr Duration kRenewalWarningPeriod = std::chrono::minutes(1);

v1::DiskStamp StampMessage(const DiskStamp& stamp) {
  v1::DiskStamp message;
  message.set_number(stamp.number);
  message.set_token(stamp.token);
  message.set_offer(stamp.offer);
  return message;
}

}  // namespace

// The flag is set after the change, so an offer that is drawn once it was cleared is newer.
void DiskJoiner::End(ChunkId id) {
  next_.End(id);
  if (!changed_) changed_ = true;
}

Status DiskJoiner::Exchange(v1::JoinRequest request, v1::JoinResponse& response) {
  *request.mutable_stamp() = StampMessage(directory_.stamp());
  request.set_clean_stop(directory_.clean_stop());
  request.set_damage(directory_.damage());
  RETURN_IF_ERROR(
      metaserver_.Call("/cairn.v1.Cluster/Join", request, response, Deadline::After(kJoinWait)));
  // The offer is on disk, so the row is recognized even if this fails. A renewal repeats it.
  const Status confirmed = directory_.ConfirmStamp(
      response.stamp().number(), response.stamp().token(), response.damage_recorded());
  return request.renewal() ? confirmed : OkStatus();
}

// Only a cluster of version 3 asks for this, and an older copy may still have an older format.
Status DiskJoiner::RaiseIncarnation(Incarnation at_least, v1::JoinRequest& request) {
  RETURN_IF_ERROR(directory_.RaiseFormat(kFaultRecordsClusterVersion));
  RETURN_IF_ERROR(directory_.OfferStamp());
  RETURN_IF_ERROR(directory_.RaiseIncarnation(at_least));
  request.set_incarnation(directory_.incarnation().value);
  return Status::Error(ErrorCode::kBusy, "the disk is rejoining as incarnation {}", at_least);
}

Status DiskJoiner::Join(v1::JoinRequest& request, v1::JoinResponse& response) {
  if (!held_back_.ok() && clock_.Now() < next_join_) return held_back_;
  const Status answer = Exchange(request, response);
  held_back_ = answer.code() == ErrorCode::kWouldBlock ? answer : OkStatus();
  next_join_ = clock_.Now() + kHeldBackRetry;
  RETURN_IF_ERROR(answer);
  if (response.required_incarnation() != 0) {
    return RaiseIncarnation(Incarnation(response.required_incarnation()), request);
  }
  v1::JoinRequest joined = request;
  joined.set_cluster_id(response.cluster_id());
  joined.set_server(response.server());
  // A copy of the directory may hold the same offer, and would pass for this disk with it.
  if (request.first_of_process() && directory_.inherited_offer() && response.stamp().token() != 0) {
    const Status renewed = Renew(joined);
    if (!renewed.ok()) return Status(ErrorCode::kBusy, renewed.message());
  }
  absl::MutexLock lock(&mu_);
  joined_ = std::move(joined);
  if (request.first_of_process()) last_attempt_ = clock_.Now();
  return OkStatus();
}

Status DiskJoiner::Renew(v1::JoinRequest request) {
  if (directory_.stamp().offer == 0) changed_ = false;
  RETURN_IF_ERROR(directory_.OfferStamp());
  request.set_first_of_process(false);
  request.set_renewal(true);
  v1::JoinResponse response;
  return Exchange(std::move(request), response);
}

void DiskJoiner::AddStamp(v1::HeartbeatRequest& request) const {
  *request.mutable_stamp() = StampMessage(directory_.stamp());
}

void DiskJoiner::Heard(const v1::HeartbeatResponse& answer) {
  if (answer.provisional() || answer.cluster_version() < kFaultRecordsClusterVersion ||
      directory_.format() < kFaultRecordsClusterVersion) {
    return;
  }
  const DiskStamp stamp = directory_.stamp();
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  if (!joined_ || renewals_ > 0 || (renewal_failed_ && now - last_attempt_ < kRenewalRetry)) return;
  // Metaservers that have just started take an offer only later, an inherited one too.
  const bool unfinished =
      stamp.token == 0 || stamp.token == inherited_offer_ || stamp.offer != 0 || renewal_failed_;
  const bool aged = changed_ && now - last_attempt_ >= kStampPeriod;
  if (unfinished || aged || answer.renew_stamp()) BeginRenewal();
}

void DiskJoiner::Leave() {
  const bool has_stamp = directory_.stamp().token != 0;
  absl::MutexLock lock(&mu_);
  if (joined_ && has_stamp && changed_) BeginRenewal();
  joined_.reset();
}

void DiskJoiner::Stop() {
  {
    absl::MutexLock lock(&mu_);
    const auto idle = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return renewals_ == 0; };
    AwaitUntil(mu_, absl::Condition(&idle), Deadline::After(2 * kJoinWait));
  }
  renewer_.Stop();
}

void DiskJoiner::BeginRenewal() {
  ++renewals_;
  last_attempt_ = clock_.Now();
  renewer_.Submit([this, joined = *joined_] { RenewInBackground(joined); });
}

void DiskJoiner::RenewInBackground(const v1::JoinRequest& joined) {
  const Status renewed = Renew(joined);
  absl::MutexLock lock(&mu_);
  if (!renewed.ok() && joined_ && (!renewal_failed_ || last_attempt_ >= next_warning_)) {
    LOG_WARN(
        "cannot renew the disk stamp yet; a rollback to an older image may go undetected "
        "directory={} reason={}",
        directory_.path(), renewed);
    next_warning_ = last_attempt_ + kRenewalWarningPeriod;
  }
  renewal_failed_ = !renewed.ok();
  --renewals_;
}

}  // namespace cairn
