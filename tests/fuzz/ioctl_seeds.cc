#include <string>
#include <vector>

#include "cairn/v1/files.pb.h"
#include "cairn/v1/methods.pb.h"
#include "fuse_client/mount_requests.h"
#include "tests/fuzz/ioctl_step.h"
#include "tests/fuzz/seeds.h"

namespace cairn {
namespace {

std::string EncodeStep(const IoctlStep& step, const std::string& rest = "") {
  return std::string(reinterpret_cast<const char*>(&step), sizeof(step)) + rest + kIoctlSeparator;
}

// Sets the fields that the mount must overwrite.
template <typename Request>
Request ForgedRequest() {
  Request request;
  request.mutable_caller()->add_groups(0);
  request.set_inode(1);
  request.set_path("/other");
  request.add_barriers(3);
  return request;
}

std::string TransactionOfKind(v1::Step::Kind kind) {
  auto request = ForgedRequest<v1::TransactRequest>();
  request.mutable_id()->set_session(9);
  request.set_owner(9);
  request.set_pid(1);
  request.add_conditions()->set_path("a/./b");
  v1::Step& step = *request.add_steps();
  step.set_kind(kind);
  step.set_path("a/.../c");
  step.set_source("d");
  step.set_seconds(5);
  return request.SerializeAsString();
}

}  // namespace

Seeds IoctlSeeds() {
  const std::string key(kChangesKeyBytes, 'k');
  const std::string allow = EncodeStep({.flags = IoctlStep::kSetsKey}, key) +
                            EncodeStep({.method = kAllowChangesMethod}, key);
  // The caller, the inode and the path have the same numbers in all requests but transactions.
  const std::string call = ForgedRequest<v1::CloneRequest>().SerializeAsString();
  std::vector<std::string> inputs = {
      EncodeStep({.method = v1::FILES_LOCATE, .left = 3}, call.substr(0, call.size() - 3)) +
          EncodeStep({.method = v1::FILES_LOCATE, .reply_size = 40'000},
                     call.substr(call.size() - 3)) +
          EncodeStep({}) + EncodeStep({}),
      EncodeStep({.method = v1::FILES_LOCATE, .extra_size = sizeof(MountCall::bytes)}),
      EncodeStep({.method = v1::FILES_LOCATE, .left = kLongestCallBytes}),
      allow + EncodeStep({.method = v1::FILES_CLONE, .name_size = 4}, "name" + call)};
  for (const unsigned command :
       {kWriteBackRequest, kResumeRequest, kLockTokenRequest, fuse::kDurableNamesRequest}) {
    inputs.push_back(
        EncodeStep({.command = command}) +
        EncodeStep({.command = command, .flags = IoctlStep::kOnFile | IoctlStep::kAsRoot}));
  }
  const auto add_with_and_without_key = [&](int method, const std::string& request) {
    const std::string step = EncodeStep({.method = static_cast<uint32_t>(method)}, request);
    inputs.push_back(step + allow + step);
  };
  for (int method = v1::Method_MIN; method <= v1::Method_MAX; ++method) {
    if (v1::Method_Name(method).starts_with("FILES_")) add_with_and_without_key(method, call);
  }
  for (const auto kind : {v1::Step::GET, v1::Step::PUT, v1::Step::RENAME, v1::Step::FREEZE}) {
    add_with_and_without_key(v1::FILES_TRANSACT, TransactionOfKind(kind));
  }
  return {{"mount_ioctl", inputs}};
}

}  // namespace cairn
