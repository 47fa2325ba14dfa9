// A metaserver that keeps the joins it gets, and takes every offered stamp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/map/cluster_link.h"

namespace cairn {

// Thread-safe.
class ScriptedMetaserver final : public MetaserverCaller {
 public:
  Status Call(const std::string& /*method*/, const google::protobuf::MessageLite& request,
              google::protobuf::MessageLite& response, Deadline /*deadline*/) override {
    absl::MutexLock lock(&mu_);
    const auto& join = joins_.emplace_back(dynamic_cast<const v1::JoinRequest&>(request));
    RETURN_IF_ERROR(refusal_);
    auto& answer = dynamic_cast<v1::JoinResponse&>(response);
    if (join.incarnation() < required_incarnation_) {
      answer.set_required_incarnation(required_incarnation_);
      return OkStatus();
    }
    answer.set_cluster_id("c1");
    answer.set_server(9);
    answer.set_damage_recorded(!join.damage().empty());
    if (joins_.size() <= keeps_stamps_until_) return OkStatus();
    answer.mutable_stamp()->set_number(join.stamp().number() + 1);
    answer.mutable_stamp()->set_token(join.stamp().offer());
    return OkStatus();
  }

  void RefuseWith(Status refusal) {
    absl::MutexLock lock(&mu_);
    refusal_ = std::move(refusal);
  }
  void RequireIncarnation(uint64_t incarnation) {
    absl::MutexLock lock(&mu_);
    required_incarnation_ = incarnation;
  }
  // The next `joins` joins are admitted without a new stamp.
  void KeepStampsFor(size_t joins) {
    absl::MutexLock lock(&mu_);
    keeps_stamps_until_ = joins_.size() + joins;
  }
  std::vector<v1::JoinRequest> joins() {
    absl::MutexLock lock(&mu_);
    return joins_;
  }

 private:
  absl::Mutex mu_;
  Status refusal_ ABSL_GUARDED_BY(mu_);
  uint64_t required_incarnation_ ABSL_GUARDED_BY(mu_) = 0;
  size_t keeps_stamps_until_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<v1::JoinRequest> joins_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
