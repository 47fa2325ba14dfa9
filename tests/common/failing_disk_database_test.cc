// A database on a disk that hangs, is slow, or has lost a part of it.
#include <gtest/gtest.h>
#include <leveldb/write_batch.h>

#include <atomic>
#include <filesystem>
#include <functional>
#include <thread>

#include "absl/synchronization/notification.h"
#include "common/durable_leveldb.h"
#include "common/faulty_file.h"
#include "tests/common/forwarding_files.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

// The operating system's files; `before_sync` runs before each sync of one.
class HeldUpFiles final : public ForwardingFiles {
 public:
  using BeforeSync = std::function<void(const std::string& path)>;
  explicit HeldUpFiles(BeforeSync before_sync)
      : ForwardingFiles(PosixFiles()), before_sync_(std::move(before_sync)) {}

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    ASSIGN_OR_RETURN(std::unique_ptr<File> file, below_.Open(path, mode));
    return std::make_unique<HeldUpFile>(std::move(file), *this, path);
  }
  Status Remove(const std::string& path) override { return below_.Remove(path); }
  Status Rename(const std::string& from, const std::string& to) override {
    return below_.Rename(from, to);
  }
  Status SyncDirectory(const std::string& directory) override {
    return below_.SyncDirectory(directory);
  }

 private:
  class HeldUpFile final : public File {
   public:
    HeldUpFile(std::unique_ptr<File> below, HeldUpFiles& files, std::string path)
        : below_(std::move(below)), files_(files), path_(std::move(path)) {}
    Result<size_t> Read(uint64_t offset, std::span<std::byte> out) override {
      return below_->Read(offset, out);
    }
    Status Write(uint64_t offset, std::span<const std::byte> data) override {
      return below_->Write(offset, data);
    }
    Status Sync() override {
      files_.before_sync_(path_);
      return OkStatus();
    }
    Status Truncate(uint64_t size_bytes) override { return below_->Truncate(size_bytes); }
    Status PunchHole(uint64_t offset, uint64_t length) override {
      return below_->PunchHole(offset, length);
    }
    Status Preallocate(uint64_t size_bytes) override { return below_->Preallocate(size_bytes); }
    Result<uint64_t> Size() override { return below_->Size(); }

   private:
    const std::unique_ptr<File> below_;
    HeldUpFiles& files_;
    const std::string path_;
  };
  const BeforeSync before_sync_;
};

class FailingDiskDatabaseTest : public ::testing::Test {
 protected:
  static constexpr size_t kBufferBytes = 256u << 10;

  std::unique_ptr<DurableLevelDb> Open(const std::string& name, FileEnv* env = nullptr) {
    auto opened =
        DurableLevelDb::Open(directory_ / name, {.write_buffer_bytes = kBufferBytes, .env = env});
    EXPECT_THAT(opened, IsOk());
    return opened.has_value() ? *std::move(opened) : nullptr;
  }
  // So many rows that logs change `logs` times.
  static void Fill(DurableLevelDb& db, size_t logs) {
    for (size_t row = 0; row < logs * kBufferBytes / 1000; ++row) {
      leveldb::WriteBatch batch;
      batch.Put(std::to_string(row), std::string(1000, 'v'));
      ASSERT_THAT(db.Write(&batch, false), IsOk());
    }
  }
  // The rows are in a table of the database `name`, which has not been opened yet.
  std::unique_ptr<DurableLevelDb> OpenWithATable(const std::string& name) {
    Fill(*Open(name), 1);
    Open(name);  // makes the table, and reads it to see that it is good
    return Open(name);
  }
  template <typename Act>
  void ToEachTable(const std::string& name, Act act) {
    for (const auto& entry : std::filesystem::directory_iterator(directory_ / name)) {
      if (entry.path().extension() == ".ldb") act(entry.path());
    }
  }

  TemporaryDirectory directory_;
  std::string value_;
};

TEST_F(FailingDiskDatabaseTest, ATableThatIsGoneIsDamageAndNotAnAbsentRow) {
  auto db = OpenWithATable("db");
  ToEachTable("db", [](const std::filesystem::path& table) { std::filesystem::remove(table); });
  EXPECT_THAT(FromLevelDb(db->db().Get({}, "0", &value_), "get"), StatusIs(ErrorCode::kCorruption));
}

TEST_F(FailingDiskDatabaseTest, ATableThatCannotBeReadIsAnError) {
  auto db = OpenWithATable("db");
  ASSERT_TRUE(db->db().Get({}, "0", &value_).ok());
  // What cannot be read in a file that is mapped into memory ends the process.
  ToEachTable(
      "db", [](const std::filesystem::path& table) { std::filesystem::resize_file(table, 4096); });
  EXPECT_THAT(FromLevelDb(db->db().Get({}, "99", &value_), "get"),
              StatusIs(ErrorCode::kCorruption));
}

TEST_F(FailingDiskDatabaseTest, ADiskThatHangsHoldsUpNoOtherDatabase) {
  absl::Notification hangs, recovers;
  HeldUpFiles ill_files([&](const std::string& path) {
    if (!path.ends_with(".ldb")) return;
    if (!hangs.HasBeenNotified()) hangs.Notify();
    recovers.WaitForNotificationWithTimeout(absl::Minutes(2));
  });
  FileEnv ill_env(ill_files);
  HeldUpFiles well_files([](const std::string&) {});
  FileEnv well_env(well_files);
  auto ill = Open("ill", &ill_env);
  auto well = Open("well", &well_env);
  Fill(*ill, 1);
  ASSERT_TRUE(hangs.WaitForNotificationWithTimeout(absl::Seconds(30)));
  absl::Notification written;
  std::thread writer([&] {
    Fill(*well, 4);
    well.reset();
    written.Notify();
  });
  EXPECT_TRUE(written.WaitForNotificationWithTimeout(absl::Seconds(30)));
  recovers.Notify();
  writer.join();
}

TEST_F(FailingDiskDatabaseTest, ReadsDoNotWaitForTheSyncOfALog) {
  absl::Notification syncs, end;
  std::atomic<bool> armed = false;
  HeldUpFiles files([&](const std::string& path) {
    if (!armed || !path.ends_with(".log") || syncs.HasBeenNotified()) return;
    syncs.Notify();
    end.WaitForNotificationWithTimeout(absl::Minutes(2));
  });
  FileEnv env(files);
  auto db = Open("db", &env);
  Fill(*db, 1);
  armed = true;
  std::thread writer([&] { Fill(*db, 2); });
  ASSERT_TRUE(syncs.WaitForNotificationWithTimeout(absl::Seconds(30)));
  absl::Notification read;
  std::thread reader([&] {
    EXPECT_TRUE(db->db().Get({}, "0", &value_).ok());
    read.Notify();
  });
  EXPECT_TRUE(read.WaitForNotificationWithTimeout(absl::Seconds(30)));
  end.Notify();
  reader.join();
  writer.join();
}

// If the sync after the rename of CURRENT fails, LevelDB believes that nothing was renamed.
TEST(DatabaseOpeningTest, OneThatFailsAtAnySyncLeavesAllRows) {
  FaultPlan plan;
  const std::unique_ptr<FileSystem> files = MakeFaultyFileSystem(PosixFiles(), plan);
  FileEnv env(*files);
  bool has_failed = true;
  for (uint32_t sync = 0; has_failed; ++sync) {
    const TemporaryDirectory place;
    const auto open = [&] { return DurableLevelDb::Open(place / "db", {.env = &env}); };
    leveldb::WriteBatch batch;
    batch.Put("key", "value");
    ASSERT_THAT(open().value()->Write(&batch, /*sync=*/true), IsOk());
    plan.Set({{.operation = FaultOperation::kSync, .skip = sync, .times = 1}});
    has_failed = !open().has_value();
    plan.Clear();
    const auto again = open();
    ASSERT_THAT(again, IsOk()) << "after sync " << sync;
    std::string value;
    EXPECT_TRUE((*again)->db().Get({}, "key", &value).ok()) << "after sync " << sync;
    ASSERT_TRUE(has_failed || sync > 0);
  }
}

}  // namespace
}  // namespace cairn
