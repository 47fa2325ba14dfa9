// Keeps one directory of a chunkserver in service. When its disk ends, the keeper closes it, tells
// the metaservers why, and tries to open it again every few seconds, unless it is damaged, marked
// as failed or not mounted (decision 0031). The other disks go on meanwhile.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/disk_server.h"
#include "common/data_directory.h"
#include "common/thread.h"

namespace cairn {

// Thread-safe. While its disk is closed, only dispatcher() and MakeHello() must not be called.
class DiskKeeper final : public DiskServer {
 public:
  using Opener = std::function<Result<std::unique_ptr<DiskServer>>(DiskEnded ended)>;
  // When this returns, nobody uses what the keeper gave out before is_open() turned false.
  using EndConnections = std::function<void(const DiskServer& keeper)>;

  // Begins to open the disk in the background. `files`, `metaserver` and `watch` must outlive the
  // object.
  DiskKeeper(std::string directory, FileSystem& files, MetaserverCaller& metaserver, Opener open,
             EndConnections end_connections, DiskWatch* watch = nullptr);
  ~DiskKeeper() override;

  // Waits until the first attempt to open the disk has ended. Returns false at the deadline.
  bool AwaitOpening(Deadline deadline) const;
  // Why the disk is closed, or OK.
  Status cause() const;
  // Tells the metaservers of that. `frames` is where this process listens. It blocks for seconds at
  // most, and returns whether there is no need to repeat it soon.
  bool Report(const v1::Endpoint& frames);

  const std::string& directory() const override { return directory_; }
  bool is_open() const override { return cause().ok(); }
  bool is_paused() const override;
  bool is_opening() const override;
  const Dispatcher& dispatcher() const override;
  v1::Hello MakeHello() const override;
  LocalGrants* local_grants() const override;
  ServerId id() const override;
  bool HasLease() const override;
  void Collect(Scrape& scrape) const override;
  bool Hangs() const override;
  bool refused() const override;
  void Start() override;
  void Join(DiskJoin join) override;
  void Leave() override;
  void StopWorkers() override;
  // Fails if the disk has ended after it had been opened, for it was not left in order then.
  Status Close() override;

 private:
  void Ended(const Status& cause, const IdentityFile& identity);
  void OpenAtStart();
  void Run();
  bool AwaitEnd();
  bool Rest(Duration time);
  void AwaitConnections();
  void CloseDisk();
  bool MayUnlock(const Status& abandoned);
  Status RecordOwedCacheLoss();
  bool ShouldOpen();
  void OpenDisk();
  void NoteNotOpened(const Status& cause);
  void NoteClosed(const Status& cause);
  void ReportWhenDue();
  DiskServer* Disk() const;
  std::unique_ptr<DiskServer> TakeDisk();
  std::optional<DiskJoin> CurrentJoin() const;
  std::optional<IdentityFile> LastIdentity() const;

  const std::string directory_;
  FileSystem& files_;
  MetaserverCaller& metaserver_;
  const Opener open_;
  const EndConnections end_connections_;
  DiskWatch* const watch_;
  // These two are confined to the threads.
  Deadline next_report_ = Deadline::After(Duration::zero());
  bool owes_cache_loss_ = false;

  mutable absl::Mutex mu_;
  std::unique_ptr<DiskServer> disk_ ABSL_GUARDED_BY(mu_);
  Status cause_ ABSL_GUARDED_BY(mu_){ErrorCode::kWouldBlock, "the disk is being opened"};
  bool opening_ ABSL_GUARDED_BY(mu_) = true;
  bool has_ended_ ABSL_GUARDED_BY(mu_) = false;  // The latest opening has reported its end.
  bool was_open_ ABSL_GUARDED_BY(mu_) = false;
  std::optional<IdentityFile> identity_ ABSL_GUARDED_BY(mu_);  // as it was when the disk closed
  std::optional<DiskJoin> join_ ABSL_GUARDED_BY(mu_);
  std::optional<Deadline> connections_due_ ABSL_GUARDED_BY(mu_);  // while they are being ended
  Deadline opening_due_ ABSL_GUARDED_BY(mu_) = Deadline::After(Duration::zero());  // once leaving
  bool started_ ABSL_GUARDED_BY(mu_) = false;
  bool leaving_ ABSL_GUARDED_BY(mu_) = false;
  Thread opener_;  // `thread_` waits for it before it does anything.
  Thread thread_;
};

}  // namespace cairn
