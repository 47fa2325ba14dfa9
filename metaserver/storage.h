// A metaserver's data directory with its log and state, and the handling of disk failures (rule
// M4).
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/data_directory.h"
#include "common/disk_verdict.h"
#include "common/faulty_file.h"
#include "common/file_env.h"
#include "metaserver/metaserver_config.h"
#include "metaserver/runtime/ballast.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/runtime/task_scheduler.h"
#include "metaserver/store/found_damage.h"
#include "raft/raft_node.h"
#include "rpc/hello.h"

namespace cairn {

// Thread-safe once it is open.
class MetaserverStorage {
 public:
  // `faults` may be null. `failed` is as in Metaserver::Start().
  MetaserverStorage(FaultPlan* faults, std::function<void(const Status&)> failed);

  // Also starts the task that tends the ballast, because recovery may need its space.
  Status OpenDirectory(const MetaserverConfig& config, TaskScheduler& tasks);
  Status OpenState(const MetaserverConfig& config, const Clock& clock, RaftTransport& transport);
  // Returns kShortage, and releases the ballast, if that is why opening has failed.
  Status FinishOpening(const MetaserverConfig& config, const Status& opened);
  // Ends this metaserver permanently, because another cluster has replaced its own.
  void Retire(const std::string& successor);

  // Returns the directory's identity, as peers see it.
  v1::Hello MakeHello() const;
  DataDirectory& directory() const { return *directory_; }
  const FoundDamage& damage() const { return damage_; }
  bool has_state() const { return state_ != nullptr; }
  // REQUIRES: has_state().
  ReplicatedState& state() const { return *state_; }
  RaftNode& node() const { return *node_; }
  DiskReserve& reserve() const { return *reserve_; }

 private:
  void GiveUpBallast(const std::string& path);
  DiskVerdict RecordEnd(const Status& cause);
  Status RememberDiskFailure(const Status& cause);
  void EndBecause(const Status& cause);
  FileSystem& files() { return faulty_files_ != nullptr ? *faulty_files_ : PosixFiles(); }

  const std::function<void(const Status&)> failed_;
  const std::unique_ptr<FileSystem> faulty_files_;
  ShortageWatch store_files_{files(), [this](const Status& cause) { EndBecause(cause); }};
  FileEnv state_files_{store_files_};
  FoundDamage damage_;
  std::unique_ptr<DataDirectory> directory_;
  std::unique_ptr<Ballast> ballast_;
  std::unique_ptr<ReplicatedState> state_;
  DiskReserve* reserve_ = nullptr;  // The state owns these two.
  RaftNode* node_ = nullptr;
};

}  // namespace cairn
