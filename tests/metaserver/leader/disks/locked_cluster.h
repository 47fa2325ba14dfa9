// A cluster with mounts that lock files, without a service in between.
#pragma once

#include <sys/stat.h>

#include <string>

#include "namespace/rows/rows.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {

class LockedCluster : public ClusterFixture {
 protected:
  void SetUp() override {
    Build(1, 1);
    MakeFile(7, "file");
    MakeFile(8, "other");
  }

  void MakeFile(uint64_t inode, const std::string& name) {
    v1::InodeRecord file;
    file.mutable_attributes()->set_inode(inode);
    file.mutable_attributes()->set_mode(S_IFREG | 0644);
    file.set_parent(kRootInode.value);
    state_.Put(schema::InodeKey(InodeId(inode)), file);
    v1::DentryRecord entry;
    entry.set_inode(inode);
    entry.set_name(name);
    state_.Put(schema::DentryKey(kRootInode, name), entry);
  }
  uint64_t OpenSession(const std::string& client) {
    v1::Command command;
    command.mutable_open_session()->set_client_id(client);
    command.mutable_open_session()->set_host(client);
    command.mutable_open_session()->set_mount_point("/mnt");
    uint64_t session = 0;
    state_.Propose(command, [&session](const auto& outcome) { session = outcome->session(); });
    return session;
  }
  void ShutOut(uint64_t session) {
    v1::Command command;
    command.mutable_close_session()->set_session(session);
    command.mutable_close_session()->set_fence(true);
    ASSERT_THAT(StatusOfPropose(command), IsOk());
  }
  void Lock(uint64_t session, uint64_t inode) {
    v1::Command command;
    v1::LockRequest& request = *command.mutable_lock();
    request.mutable_id()->set_session(session);
    request.mutable_id()->set_sequence(++sequence_);
    request.set_inode(inode);
    request.set_type(v1::LOCK_EXCLUSIVE);
    request.set_owner(5);
    request.set_last(9);
    request.set_wait(true);
    ASSERT_THAT(StatusOfPropose(command), IsOk());
  }
  v1::LockRecord Locks(uint64_t inode) {
    const auto row = LoadRow<v1::LockRecord>(*state_.View(), schema::LockKey(InodeId(inode)));
    return row->value_or(v1::LockRecord());
  }

  uint64_t sequence_ = 0;
};

}  // namespace cairn
