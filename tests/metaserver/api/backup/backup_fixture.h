// A cluster of three disks whose metadata can be saved, lost and restored. The disks are lists.
#pragma once

#include <sys/stat.h>

#include "metaserver/api/backup/backup_service.h"
#include "namespace/rows/rows.h"
#include "tests/common/require.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {

class ListedDisks final : public ChunkInspector {
 public:
  void List(const v1::ServerRecord& server, const v1::ListStoredRequest& request, Deadline,
            std::function<void(Result<v1::ListStoredResponse>)> done) override {
    const auto& stored = chunks[server.id()];
    v1::ListStoredResponse page;
    auto next = stored.upper_bound({InodeId(request.after_inode()), request.after_index()});
    for (uint32_t i = 0; i < request.limit() && next != stored.end(); ++i, ++next) {
      *page.add_chunks() = next->second;
    }
    page.set_end(next == stored.end());
    done(page);
  }
  void SetAside(const v1::ServerRecord& server, const v1::SetAsideRequest& request, Deadline,
                std::function<void(Result<v1::SetAsideResponse>)> done) override {
    if (server.id() == failing) return done(Fail(ErrorCode::kUnavailable, "no answer"));
    for (const auto& chunk : request.chunks()) {
      chunks[server.id()].erase({InodeId(chunk.inode()), chunk.index()});
    }
    done(v1::SetAsideResponse());
  }

  std::map<uint32_t, std::map<ChunkId, v1::StoredChunk>> chunks;  // by disk
  uint32_t failing = 0;
};

class BackupFixture : public ClusterFixture {
 protected:
  BackupFixture() {
    Build(3, 3);
    StartService("c1");
  }
  void StartService(const std::string& cluster_id) {
    service_ = std::make_unique<BackupService>(
        BackupParts{&state_, maps_.get(), registry_.get(), &disks_, &clock_,
                    &membership_->metadata_guard()},
        [cluster_id] { return BackupService::Group{cluster_id, {}}; });
  }

  // Writes a chunk on all disks, in the current epoch of group 1.
  void WriteChunk(uint64_t inode, uint32_t index = 0, uint64_t generation = 0,
                  uint32_t blocks = 1) {
    v1::StoredChunk chunk;
    chunk.set_inode(inode);
    chunk.set_index(index);
    chunk.set_group(1);
    chunk.mutable_summary()->set_version_epoch(Group(1).epoch());
    chunk.mutable_summary()->set_generation(generation);
    chunk.mutable_summary()->set_present_blocks(blocks);
    for (const uint32_t disk : {1u, 2u, 3u}) disks_.chunks[disk][{InodeId(inode), index}] = chunk;
  }
  // A file of one block.
  void MakeFile(uint64_t inode, uint32_t links = 1) {
    v1::InodeRecord file;
    file.mutable_attributes()->set_inode(inode);
    file.mutable_attributes()->set_mode(S_IFREG);
    file.mutable_attributes()->set_links(links);
    file.mutable_attributes()->set_size(kBlockSize);
    file.mutable_file()->mutable_layout()->set_chunk_size(kMinChunkSize);
    file.mutable_file()->add_runs()->set_count(1);
    state_.Put(schema::InodeKey(InodeId(inode)), file);
    WriteChunk(inode);
  }
  v1::FileMap MapOfFile(uint64_t inode) {
    return LoadInode(*state_.View(), InodeId(inode)).value().file();
  }

  Result<v1::SaveSnapshotResponse> FetchRecord(uint64_t position, const std::string& id = "s1") {
    v1::SaveSnapshotRequest request;
    request.set_id(id);
    request.set_position(position);
    return service_->Save(request);
  }
  void SaveAll() {
    while (records_.empty() || !records_.back().has_end()) {
      const auto response = FetchRecord(records_.size());
      RequireOk(response);
      clock_.Advance(std::chrono::milliseconds(response->wait_ms()));
      if (response->has_record()) records_.push_back(response->record());
    }
  }
  void LoseMetadata() {
    RequireOk(state_.View()->Scan("", "", [&](std::string_view key, std::string_view) {
      state_.Erase(std::string(key));
      return true;
    }));
    RestartMetaserver();
    StartService("c2");
  }
  Status LoadRecord(size_t position, const std::string& snapshot = "s1",
                    const std::string& cluster = "c2") {
    v1::LoadSnapshotRequest request;
    request.set_cluster_id(cluster);
    request.set_snapshot_id(snapshot);
    request.set_position(position);
    *request.mutable_record() = records_.at(position);
    return internal::StatusOf(service_->Load(request));
  }
  Status ComeOver(uint32_t disk) {
    servers_[disk].id = disk;
    ++servers_[disk].incarnation;
    v1::JoinRequest request = JoinRequestOf(disk);
    request.set_first_of_process(true);
    RETURN_IF_ERROR(JoinWith(request));
    return internal::StatusOf(Heartbeat(disk));
  }
  Result<v1::HeartbeatResponse> Heartbeat(uint32_t disk, bool provisional = false) {
    v1::HeartbeatRequest request;
    request.set_server(disk);
    request.set_incarnation(servers_[disk].incarnation);
    request.set_max_cluster_version(kMaxClusterVersion);
    request.set_provisional(provisional);
    request.mutable_scrub()->set_order(7);
    return membership_->Heartbeat(request);
  }
  void RestoreWith(const std::vector<uint32_t>& disks) {
    LoseMetadata();
    for (size_t i = 0; i < records_.size(); ++i) RequireOk(LoadRecord(i));
    for (const uint32_t disk : disks) RequireOk(ComeOver(disk));
  }
  // The lists of all pages together.
  Result<v1::CheckRestoreResponse> Compare(bool confirm, uint32_t without = 0) {
    v1::CheckRestoreRequest request;
    request.set_id(std::to_string(++scans_));
    request.set_confirm(confirm);
    if (without != 0) request.add_without_disks(without);
    v1::CheckRestoreResponse all;
    for (; !all.end(); request.set_page(request.page() + 1)) {
      ASSIGN_OR_RETURN(const auto page, service_->Check(request));
      all.MergeFrom(page);
    }
    return all;
  }

  ListedDisks disks_;
  std::unique_ptr<BackupService> service_;
  std::vector<v1::SnapshotRecord> records_;
  int scans_ = 0;
};

}  // namespace cairn
