// Passing errors under the real LevelDB state of one metaserver, while it applies batches, restarts
// and takes in snapshots. tests/common/shortage_matrix.h says how to choose.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <utility>

#include "metaserver/store/found_damage.h"
#include "metaserver/store/state_home.h"
#include "metaserver/store/view_rows.h"
#include "raft/storage/snapshot_file.h"
#include "tests/common/forwarding_files.h"
#include "tests/common/queued_env.h"
#include "tests/common/require.h"
#include "tests/common/short_disk.h"
#include "tests/common/shortage_matrix.h"
#include "tests/metaserver/store/memory_store.h"
#include "tests/metaserver/test_stores.h"
#include "tests/simulation/random.h"

namespace cairn::simulation {
namespace {

using cairn::testing::AllRows;

// Its directories can be listed and removed, which is durable at once.
class FilesInDirectories final : public ForwardingFiles {
 public:
  using ForwardingFiles::ForwardingFiles;

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    return below_.Open(path, mode);
  }
  Status Rename(const std::string& from, const std::string& to) override {
    return below_.Rename(from, to);
  }
  Status SyncDirectory(const std::string& path) override { return below_.SyncDirectory(path); }
  Status MakeDirectory(const std::string& path) override {
    directories_.insert(path);
    return OkStatus();
  }
  bool Exists(const std::string& path) override {
    return directories_.contains(path) || below_.Exists(path);
  }
  Result<std::vector<std::string>> List(const std::string& directory) override {
    ASSIGN_OR_RETURN(std::vector<std::string> names, below_.List(directory));
    for (const std::string& path : directories_) {
      if (path.starts_with(directory + "/")) names.push_back(path.substr(directory.size() + 1));
    }
    std::sort(names.begin(), names.end());
    return names;
  }
  Status Remove(const std::string& path) override {
    if (!directories_.contains(path)) return below_.Remove(path);
    if (!List(path)->empty()) return {ErrorCode::kNotEmpty, path};
    directories_.erase(path);
    return below_.SyncDirectory(path);
  }

 private:
  std::set<std::string> directories_;
};

// It meets each error as RaftNode and ReplicatedState do.
class StateShortageRun {
 public:
  explicit StateShortageRun(const shortage::Case& chosen)
      : episode_(chosen, [this] { return now_; }), random_(chosen.seed, 0) {
    RequireOk(files_.MakeDirectory(Root()));
    RequireOk(files_.MakeDirectory(LogDirectory()));
  }

  shortage::Outcome Run() {
    Restart(/*power_cut=*/false);
    for (int step = 0; step < kCountedSteps && !episode_.has_begun(); ++step) Step();
    episode_.StopCounting();
    for (int step = 0; step < kLaterSteps || !episode_.has_passed(); ++step) Step();
    Restart(/*power_cut=*/true);
    const std::vector<std::string> names = ValueOf(files_.List(Root()));
    const auto is_store = [&](const std::string& name) {
      return name != "log" && !name.starts_with("state-current");
    };
    if (std::count_if(names.begin(), names.end(), is_store) != 1) Broken("a store is left behind");
    Close();
    return episode_.outcome();
  }

 private:
  static constexpr int kCountedSteps = 40;
  static constexpr int kLaterSteps = 8;

  // The files are in memory. The path is the test's own in case something goes past them.
  static const std::string& Root() {
    static const cairn::testing::TemporaryDirectory place;
    return place.path();
  }
  static std::string LogDirectory() { return Root() + "/log"; }
  void Broken(std::string what) { episode_.NoteViolation(std::move(what)); }
  void EndUnlessOk(const Status& status) {
    if (!status.ok()) disk_.End(status);
  }

  void Step() {
    now_ += std::chrono::milliseconds(500);
    if (episode_.outcome().violation) return;
    const uint64_t choice = random_.Below(100);
    if (choice < 55) {
      Apply(/*sync=*/choice < 15);
    } else if (choice < 70) {
      Read();
    } else if (choice < 77) {
      TakeSnapshotIn();
    }
    env_->RunQueued();
    if (choice >= 77 || disk_.has_ended()) Restart(/*power_cut=*/false);
  }

  RowChanges DrawChanges() {
    RowChanges changes{{"applied", std::to_string(++batches_)}};
    for (uint64_t left = random_.Below(4); left > 0; --left) {
      std::optional<std::string>& row = changes[fmt::format("row{}", random_.Below(12))];
      const auto letter = static_cast<char>('a' + (batches_ % 26));
      if (random_.Chance(800)) row = std::string(random_.Below(3000), letter);
    }
    return changes;
  }

  void Foresee(const RowChanges& changes, AllRows rows) {
    for (const auto& [key, row] : changes) {
      rows.erase(key);
      if (row) rows.emplace(key, *row);
    }
    states_.push_back(std::move(rows));
  }

  void Confirm(bool is_durable) {
    if (is_durable) states_.erase(states_.begin(), states_.end() - 1);
    confirmed_ = states_.size() - 1;
  }

  void Apply(bool sync) {
    const RowChanges changes = DrawChanges();
    Foresee(changes, states_.back());
    const Status written = store_->Write(changes, sync);
    if (written.ok()) Confirm(sync);
    EndUnlessOk(written);
  }

  void Read() {
    const uint64_t failures = episode_.outcome().failures;
    AllRows rows;
    const Status read = store_->View()->Scan("", "", [&](auto key, auto row) {
      rows.emplace(key, row);
      return true;
    });
    if (read.ok() ? rows != states_.back() : failures == episode_.outcome().failures) {
      Broken(fmt::format("a scan does not show the state: {}", read));
    }
  }

  Status Receive(const RowChanges& rows) {
    const std::unique_ptr<KvStore> source = MakeMemoryStore();
    RequireOk(source->Write(rows, /*sync=*/false));
    raft::SnapshotPoint point{LogIndex(batches_), Term(1), {}};
    point.membership.voters[ServerId(1)] = "m1";
    SnapshotEncoder encoder(point, std::make_unique<ViewRows>(source->View()));
    IncomingSnapshot incoming(LogDirectory(), *watched_, point);
    while (!incoming.complete()) {
      const raft::SnapshotPiece piece = ValueOf(encoder.PieceAt(incoming.next_offset(), 4096));
      RETURN_IF_ERROR(incoming.Take(piece.offset, piece.data, piece.last));
    }
    return OkStatus();
  }

  Status Install() {
    ASSIGN_OR_RETURN(const auto reader, SnapshotFileReader::Open(LogDirectory(), *watched_));
    ASSIGN_OR_RETURN(std::unique_ptr<KvStore> another, home_->BeginAnother());
    RETURN_IF_ERROR(FillStore(*reader, *another));
    RETURN_IF_ERROR(home_->Switch());
    store_->Discard();
    store_ = std::move(another);
    return OkStatus();
  }

  void TakeSnapshotIn() {
    const RowChanges rows = DrawChanges();
    if (const Status received = Receive(rows); !received.ok()) {
      if (!episode_.has_begun()) Broken(received.ToString());
      if (received.code() == ErrorCode::kDiskFailed) disk_.End(received);
      return;
    }
    Foresee(rows, {});
    const Status installed = Install();
    if (installed.ok()) Confirm(/*is_durable=*/true);
    if (!installed.ok() && installed.code() != ErrorCode::kNoSpace) disk_.End(installed);
    if (disk_.has_ended()) return;
    if (!installed.ok()) states_.pop_back();
    EndUnlessOk(RemoveSnapshotFile(LogDirectory(), *watched_));
  }

  void Close() {
    if (env_ != nullptr) env_->RunQueued();
    store_.reset();
    home_.reset();
    disk_.Detach();
  }

  Status Open(bool unclean_boot) {
    RequireOk(files_.SyncDirectory(Root()));  // DataDirectory::Open does so for the identity.
    watched_ = &disk_.Attach(files_, unclean_boot);
    env_ = std::make_unique<QueuedEnv>(*watched_);
    home_ = MakeLevelDbHome(Root(), *watched_, unclean_boot, [this](auto& path, bool unclean) {
      auto store = OpenWatchedLevelDbStore(path, unclean, &damage_, env_.get());
      env_->RunQueued();
      return store;
    });
    ASSIGN_OR_RETURN(store_, home_->Open());
    return store_->Write({}, /*sync=*/true);
  }

  // The store syncs its log as it closes. After the power has gone, that reaches no file.
  void Restart(bool power_cut) {
    if (power_cut) disk_.Detach();
    if (power_cut) medium_.LosePower(episode_.random());
    Close();
    bool cache_lost = power_cut;
    for (bool has_passed = false; !episode_.outcome().violation;) {
      if (has_passed) return Broken("the state does not open after the shortage");
      cache_lost = cache_lost || disk_.cache_lost();
      if (disk_.has_ended()) now_ += disk_.NextRest();
      has_passed = episode_.has_passed();
      EndUnlessOk(Open(cache_lost));
      if (!disk_.has_ended()) return Check(cache_lost);
      Close();
    }
  }

  void Check(bool cache_lost) {
    disk_.NoteOpened();
    if (damage_.lost_records || damage_.unreadable_rows) Broken("a shortage is taken for damage");
    // The check would fill the cache, and later reads could not fail.
    if (!episode_.has_begun() && !episode_.has_passed()) return Confirm(/*is_durable=*/true);
    const shortage::Spared spared(&episode_);
    const AllRows rows = cairn::testing::RowsOf(*store_);
    const auto oldest = states_.begin() + static_cast<ptrdiff_t>(cache_lost ? 0 : confirmed_);
    if (std::find(oldest, states_.end(), rows) == states_.end()) Broken("the state has lost rows");
    states_ = {rows};
    confirmed_ = 0;
  }

  Duration now_{};
  shortage::Episode episode_;
  Random random_;
  ForgetfulFiles medium_;
  FilesInDirectories files_{medium_};
  shortage::ShortDisk disk_{episode_, medium_};
  FoundDamage damage_;
  FileSystem* watched_ = nullptr;
  std::unique_ptr<QueuedEnv> env_;
  std::unique_ptr<StateHome> home_;
  std::unique_ptr<KvStore> store_;
  std::vector<AllRows> states_{AllRows()};  // from the last durable one on
  size_t confirmed_ = 0;                    // the last of them that was written without an error
  uint64_t batches_ = 0;
};

TEST(StateShortageTest, EachPassingErrorLeavesAStateThatHasAllDurableBatches) {
  const auto run = [](const shortage::Case& chosen) { return StateShortageRun(chosen).Run(); };
  EXPECT_EQ(shortage::RunMatrix({.run = run, .sample = 200}), 0U);
}

}  // namespace
}  // namespace cairn::simulation
