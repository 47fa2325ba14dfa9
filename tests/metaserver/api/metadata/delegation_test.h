// A service with one mount that takes leases, and the batches that it sends.
#pragma once

#include <memory>
#include <string>

#include "namespace/mount_rules.h"
#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {

class DelegationServiceTest : public ServiceTest {
 protected:
  explicit DelegationServiceTest(uint32_t cluster_version = kMaxClusterVersion)
      : ServiceTest(cluster_version), mount_(OpenWithLeases("mount")) {}

  uint64_t OpenWithLeases(const std::string& client, uint32_t known_rules = kKnownRules) {
    v1::OpenSessionRequest request;
    request.set_client_id(client);
    request.set_leases(true);
    request.set_known_rules(known_rules);
    return Ask<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, request)->session();
  }
  void Finalize(uint32_t version = kMaxClusterVersion) {
    ASSERT_EQ(state_->ProposeAndWait(UpgradeTo(version))->code(), 0u);
  }
  v1::CommitChangesRequest Batch() {
    v1::CommitChangesRequest request;
    *request.mutable_id() = NextId(mount_);
    return request;
  }
  Result<v1::CommitChangesResponse> Submit(const v1::CommitChangesRequest& request) {
    return Ask<v1::CommitChangesResponse>(v1::METADATA_COMMIT_CHANGES, request);
  }
  v1::CommitChangesRequest Acquisition(uint64_t directory, uint32_t max_names = 100) {
    v1::CommitChangesRequest request = Batch();
    request.mutable_acquire()->set_directory(directory);
    request.mutable_acquire()->set_max_names(max_names);
    request.mutable_acquire()->set_max_file_bytes(1u << 20);
    request.set_reserve_inodes(10);
    return request;
  }
  Result<v1::CommitChangesResponse> AcquireRoot(uint32_t max_names = 100) {
    return Submit(Acquisition(kRootInode.value, max_names));
  }
  static void AddMakeDirectory(v1::CommitChangesRequest& request, const std::string& name,
                               uint64_t inode) {
    v1::Command command;
    command.set_new_inode(inode);
    command.mutable_make_directory()->set_parent(kRootInode.value);
    command.mutable_make_directory()->set_name(name);
    v1::QueuedChange& change = *request.add_changes();
    change.set_command(command.SerializeAsString());
    change.set_inode(inode);
    change.set_version(1);
  }
  std::shared_ptr<RecordedCall> SendLookup(const std::string& name, uint64_t session = 0) {
    v1::LookupRequest request;
    request.set_parent(kRootInode.value);
    request.set_name(name);
    request.set_session(session);
    return Send(v1::METADATA_LOOKUP, request);
  }

  uint64_t mount_;
};

}  // namespace cairn::testing
