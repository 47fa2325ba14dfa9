// What a mount makes of the records of its crashed process (decision 0073).
#include <memory>
#include <vector>

#include "cairn/v1/crash_state.pb.h"
#include "rpc/record_store.h"
#include "tests/client/mount_fixture.h"
#include "tests/common/status_matchers.h"

namespace cairn::testing {
namespace {

class CrashRecoveryTest : public MountTest {
 protected:
  void SetUp() override {
    mount_ = ValueOf(MountedFileSystem::Mount(cluster_.Options(), nullptr, AddRecords()));
    AwaitLeases(*mount_);
  }

  RecordStore* AddRecords() { return records_.emplace_back(ValueOf(RecordStore::Create())).get(); }

  v1::CrashState Load() {
    v1::CrashState state;
    // The mount's own threads may be changing the records.
    CAIRN_REQUIRE(Within(std::chrono::seconds(30), [&] {
      state.Clear();
      return RecordStore::Load(records_.back()->descriptor(), state).ok();
    }));
    return state;
  }

  // The mount ends without closing its session. Returns the files that were open.
  std::vector<OpenFilePtr> Recover(const v1::CrashState& state, v1::InterruptedWork work = {}) {
    cluster_.script().Add(
        {v1::METADATA_CLOSE_SESSION, {ErrorCode::kInternal, "scripted"}, false, false, 0});
    files_.clear();
    mount_.reset();
    cluster_.script().Clear();
    cluster_.script().ForgetEvents();
    auto inherited =
        ValueOf(MountedFileSystem::Recover(cluster_.Options(), nullptr, state, work, AddRecords()));
    mount_ = std::move(inherited.file_system);
    for (const OpenFilePtr& file : inherited.files) mount_->RecordOpen(file->number, file, 0);
    mount_->ContinueInherited();
    return inherited.files;
  }

  OpenFilePtr CreateRecorded(const std::string& name) {
    const OpenFilePtr file = files_.emplace_back(Create(name));
    mount_->RecordOpen(files_.size(), file, 0);
    return file;
  }
  uint64_t CountLosses() { return mount_->PeekLosses(0, kRootInode).count; }

  std::vector<std::unique_ptr<RecordStore>> records_;
  std::vector<OpenFilePtr> files_;
};

TEST_F(CrashRecoveryTest, ASyncedFileKeepsItsSession) {
  KeepNothingInInodes();
  RequireOk(Write(CreateRecorded("file"), 0, "before"));
  RequireOk(mount_->Fsync(files_[0]));
  const SessionId session = files_[0]->session;
  const OpenFilePtr file = Recover(Load()).at(0);
  EXPECT_EQ(file->session, session);
  RequireOk(Write(file, 6, " after"));
  RequireOk(mount_->Fsync(file));
  EXPECT_EQ(Read(file, 0, 99), "before after");
  EXPECT_EQ(CountLosses(), 0U);
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_OPEN), 0U);
}

TEST_F(CrashRecoveryTest, AChangeInFlightEndsTheSessionAndHaltsNobody) {
  RequireOk(Write(CreateRecorded("file"), 0, "before"));
  RequireOk(mount_->Fsync(files_[0]));
  v1::InterruptedWork work;
  work.set_has_changes(true);
  const OpenFilePtr file = Recover(Load(), work).at(0);
  EXPECT_EQ(file->session, kBeforeCrash);
  RequireOk(Write(file, 6, " after"));
  EXPECT_EQ(Read(file, 0, 99), "before after");
  EXPECT_FALSE(mount_->IsHalted());
}

TEST_F(CrashRecoveryTest, ALossOutlastsAnotherCrash) {
  CreateRecorded("file");
  RequireOk(mount_->Fsync(files_[0]));
  v1::InterruptedWork work;
  work.add_written_handles(1);
  files_ = Recover(Load(), work);
  const OpenFilePtr file = Recover(Load()).at(0);
  EXPECT_THAT(mount_->PeekLosses(0, kRootInode).paths, ::testing::ElementsAre("/file"));
  EXPECT_TRUE(mount_->IsHaltedFor(who_.uid));
  EXPECT_FALSE(mount_->IsHaltedFor(who_.uid + 1));
  EXPECT_TRUE(mount_->ResumeChanges());
  EXPECT_EQ(Write(file, 0, "x").code(), ErrorCode::kIoError);
}

TEST_F(CrashRecoveryTest, ACommittedFileStillGetsItsSync) {
  KeepNothingInInodes();
  RequireOk(Write(CreateRecorded("file"), 0, "unsynced"));
  mount_->Release(std::exchange(files_[0], nullptr));
  RequireOk(mount_->FlushAll(Deadline::After(std::chrono::seconds(30))));
  v1::CrashState state;
  CAIRN_REQUIRE(Within(std::chrono::seconds(30), [&] {
    state = Load();
    return state.writes_size() == 1 && state.writes(0).unsynced_size() == 1;
  }));
  Recover(state);
  EXPECT_FALSE(mount_->IsSettled(inode_));
  RequireOk(mount_->SyncAll(Deadline::After(std::chrono::seconds(30))));
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_OPEN), 1U);
  EXPECT_EQ(CountLosses(), 0U);
  EXPECT_TRUE(Within(std::chrono::seconds(30), [&] { return Load().writes().empty(); }));
}

}  // namespace
}  // namespace cairn::testing
