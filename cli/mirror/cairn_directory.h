// A directory on a Cairn mount, with its snapshots and mirrors. Confined to one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/mirrors.pb.h"
#include "cli/copy/node.h"
#include "cli/files/mount_caller.h"
#include "cli/mirror/target_state.h"

namespace cairn::mirroring {

using copying::Node;

struct Diff {
  std::vector<v1::Difference> differences;
  bool is_complete = true;
};

// Errors name the path.
class CairnDirectory {
 public:
  static Result<CairnDirectory> Open(const std::string& path);

  const std::string& path() const { return path_; }
  const Node& node() const { return node_; }
  const DirectoryId& id() const { return id_; }

  Result<std::vector<v1::MirrorStatus>> ListMirrors(bool is_recursive) const;
  Result<v1::MirrorStatus> FindMirror(const std::string& name) const;
  // Without settings, it removes the mirror.
  Status SetMirror(const std::string& name,
                   const std::optional<v1::MirrorSettings>& settings) const;
  // See AdvanceMirrorRequest.
  Result<v1::SnapshotInfo> TakeFor(const std::string& mirror, const std::string& suffix) const;
  Status Release(const std::string& mirror, uint64_t snapshot_id) const;
  Status Report(const std::string& mirror, const v1::MirrorReport& report) const;
  // Records why a pass has failed, if the cluster can be reached.
  void ReportError(const std::string& mirror, const std::string& message) const;

  Result<std::vector<v1::SnapshotInfo>> ListSnapshots() const;
  Result<std::optional<v1::SnapshotInfo>> FindSnapshot(uint64_t snapshot_id) const;
  Result<v1::SnapshotInfo> CreateSnapshot(const std::string& name) const;
  Status RemoveSnapshot(const std::string& name) const;
  Result<Node> OpenSnapshot(const v1::SnapshotInfo& snapshot) const;
  // Without `newer`, it compares with the live directory.
  Result<Diff> FetchDiff(const v1::SnapshotInfo& older, const v1::SnapshotInfo* newer) const;

 private:
  Status Call(v1::Method method, const google::protobuf::MessageLite& request,
              google::protobuf::MessageLite& response, bool changes = false) const;
  Result<v1::AdvanceMirrorResponse> Advance(const std::string& mirror,
                                            v1::AdvanceMirrorRequest request) const;

  std::string path_;
  MountCaller mount_;
  Node node_;
  DirectoryId id_;
};

// "2027-01-04_013000.123", in UTC.
std::string TimeForName();

}  // namespace cairn::mirroring
