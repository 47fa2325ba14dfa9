// A user who works in a home directory and predicts the result of every operation. Nobody else
// changes that directory, but all homes share a quota.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cairn/v1/jobs.pb.h"
#include "cairn/v1/snapshots.pb.h"
#include "cairn/v1/trash.pb.h"
#include "tests/simulation/metaserver/workloads/client.h"
#include "tests/simulation/metaserver/workloads/file_tree.h"

namespace cairn::testing {

// The directory quota on /home.
struct SharedQuota {
  uint64_t limit_bytes = 0;
  std::map<uint64_t, uint64_t> unspent_bytes{};  // Of allowances, by session.
  int rollbacks = 0;  // While one runs, the old and the new tree both count.
};

class User {
 public:
  // Creates the home directory with its quota, trash retention and snapshot schedule.
  User(World& world, uint32_t uid, SharedQuota& quota);
  void Work();

 private:
  enum class Kind { kFile, kDirectory, kEntry };
  struct Removal {
    uint64_t directory;
    std::string name;
    FileTree tree;
    BootTime kept_until;
    uint64_t began_ms;
  };

  // user.cc: the model and its checks.
  void SetUpHome();
  void AddLargeDirectory();
  void Operate();
  // Checks that the home is `expected` after a success, unchanged after a refusal, and one of the
  // two after a lost session. Returns whether the operation is known to have succeeded.
  bool Conclude(const char* what, const Status& status, const FileTree& expected);
  void ExpectEqual(std::string_view what, const FileTree& expected, const FileTree& actual);
  void CheckQuotas();
  void CheckSnapshots();
  void CheckTrash();
  // Returns "", the top, if there is no such path.
  std::string Pick(const FileTree& tree, Kind kind);
  std::string NewPath();
  uint64_t InodeOf(const std::string& path) { return tree_[path].inode; }
  uint64_t ParentOf(const std::string& path) { return InodeOf(path.substr(0, path.rfind('/'))); }
  static std::string NameOf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

  // user_files.cc: what a mount sends.
  std::string Create();
  void MakeDirectory();
  void Link();
  void Rename();
  bool RemoveName(const std::string& path);
  void RemoveTree();
  uint64_t AnyOffset();
  bool Truncate(const std::string& path, uint64_t size);
  void Write(const std::string& path);
  Status WriteBlock(const std::string& path, uint64_t offset, uint32_t value);
  Result<v1::Allowance> TakeAllowance(const std::string& path, uint64_t offset);
  void CloneFile();
  Result<v1::EntryResponse> Open(uint64_t inode);
  void Close(uint64_t inode);

  // user_jobs.cc: what the command line sends.
  void TakeSnapshot();
  void RemoveSnapshot();
  void CloneTree();
  void RestoreSnapshot();
  void RollBack(v1::CloneRequest request, const FileTree& source);
  void RestoreTrash();
  Result<v1::TreeJobInfo> AwaitJob(Result<v1::TreeJobInfo> job);

  template <typename Request>
  Request InHome() const {
    Request request;
    *request.mutable_caller() = caller_;
    request.set_inode(home_);
    return request;
  }
  template <typename Request>
  Request ForName(const std::string& path) {
    Request request;
    request.set_parent(ParentOf(path));
    request.set_name(NameOf(path));
    return request;
  }
  template <typename Response = v1::EntryResponse, typename Request>
  Status Send(v1::Method method, Request request) {
    *request.mutable_id() = client_.NextId();
    *request.mutable_caller() = caller_;
    return internal::StatusOf(client_.Call<Response>(method, request));
  }

  World& world_;
  Random& random_ = world_.random();
  SharedQuota& quota_;
  Client client_{world_};
  v1::Caller caller_;
  uint64_t home_ = 0;
  uint64_t inode_limit_ = 8 + random_.Below(30);
  Duration retention_ = 24h;
  uint32_t serial_ = 0;  // Makes names and written values unique.
  FileTree tree_;
  std::set<uint64_t> linked_;  // Files that have ever had several names.
  std::map<std::string, FileTree> snapshots_;
  std::map<uint64_t, FileTree> scheduled_snapshots_;  // By era, as first seen.
  std::vector<Removal> trash_;
};

}  // namespace cairn::testing
