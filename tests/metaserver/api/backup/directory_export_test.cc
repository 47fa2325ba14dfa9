#include "metaserver/api/backup/directory_export.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "common/data_directory.h"
#include "metaserver/runtime/replicated_state.h"
#include "namespace/rows/schema.h"
#include "raft/storage/log_storage.h"
#include "tests/common/require.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"
#include "tests/support/new_cluster.h"

namespace cairn {
namespace {

// Metaserver 2 has logged the birth of its cluster and a range of ids, and has applied nothing yet.
class DirectoryExportTest : public ::testing::Test {
 protected:
  DirectoryExportTest() {
    RequireOk(OpenAs(kMetaserverRole, directory_)->SetIdentity("c1", ServerId(2)));
    raft::Membership members;
    members.voters = {{ServerId(1), "a:1 a:2"}, {ServerId(2), "b:1 b:2"}};
    v1::Command found = FoundingOf({.id = "c1"});
    found.mutable_found_cluster()->set_membership(raft::Encode(members));
    Log(found);
    v1::Command reserve;
    reserve.mutable_reserve_inodes()->set_count(1000);
    Log(reserve);
  }
  static std::unique_ptr<DataDirectory> OpenAs(std::string_view role, const std::string& path) {
    return ValueOf(DataDirectory::Open(PosixFiles(), path, role));
  }
  void Log(v1::Command command) {
    const LogIndex index(entries_.size() + 1);
    command.mutable_time()->set_seconds(1000 + static_cast<int64_t>(index.value));
    entries_.push_back({Term(1), index, command.SerializeAsString()});
    const auto log = ValueOf(LogStorage::Open(directory_ + "/log", PosixFiles(), SmallSegments()));
    RequireOk(log->Write(raft::HardState{Term(1), ServerId()}, std::span(entries_).last(1)));
    RequireOk(log->Close());
  }
  static LogStorageOptions SmallSegments() {
    LogStorageOptions options;
    options.segment_bytes = 64 << 10;
    return options;
  }
  void LogDirectory(const std::string& name) {
    v1::Command command;
    command.mutable_make_directory()->set_parent(1);
    command.mutable_make_directory()->set_name(name);
    command.set_new_inode(100 + entries_.size());
    Log(command);
  }
  void ApplyLogged() {
    const OpenLog apply = [&](StateMachine& machine, LeadershipObserver&) {
      machine.Apply(entries_);
      return Result<std::unique_ptr<ReplicatedLog>>(nullptr);
    };
    RequireOk(OpenReplicatedState(MakeLevelDbHome(directory_, PosixFiles(), false), apply, clock_));
  }
  void DamageInLog(const std::string& text) {
    for (auto [path, bytes] : Contents()) {
      const size_t at = bytes.find(text);
      if (at == std::string::npos || !path.starts_with(directory_ + "/log/")) continue;
      bytes[at] ^= 1;
      std::ofstream(path, std::ios::binary) << bytes;
    }
  }
  std::map<std::string, std::string> Contents() const {
    std::map<std::string, std::string> contents;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(directory_)) {
      if (entry.is_regular_file())
        contents[entry.path()] = ValueOf(LoadFile(PosixFiles(), entry.path()));
    }
    return contents;
  }
  Status Export(const std::string& directory) {
    const TemporaryDirectory scratch;
    exported_.clear();
    return ExportDirectory(directory, scratch.path(), [&](const v1::SnapshotRecord& record) {
      if (record.has_header()) header_ = record.header();
      exported_ += record.SerializeAsString();
      return OkStatus();
    });
  }
  bool HasName(const std::string& name) const { return exported_.find(name) != std::string::npos; }

  TemporaryDirectory place_;
  const std::string directory_ = place_ / "meta";
  SystemClock clock_;
  std::vector<LogEntry> entries_;
  v1::SnapshotHeader header_;
  std::string exported_;
};

TEST_F(DirectoryExportTest, EntriesThatAreOnlyInTheLogAreTaken) {
  LogDirectory("applied-name");
  ApplyLogged();
  LogDirectory("logged-name");
  ASSERT_THAT(Export(directory_), IsOk());
  EXPECT_TRUE(HasName("applied-name") && HasName("logged-name"));
  EXPECT_EQ(header_.state().applied_index(), 4u);
  EXPECT_EQ(header_.time().seconds(), 1004);
  EXPECT_EQ(header_.origin().unapplied_entries(), 1u);
  EXPECT_EQ(header_.origin().server(), 2u);
  EXPECT_EQ(header_.origin().members_size(), 2);
  EXPECT_EQ(header_.origin().damage(), "");
}

TEST_F(DirectoryExportTest, TheDirectoryIsNotChangedAndGivesTheSameRecordsAgain) {
  ApplyLogged();
  LogDirectory("logged-name");
  const auto before = Contents();
  ASSERT_THAT(Export(directory_), IsOk());
  const std::string first = exported_;
  ASSERT_THAT(Export(directory_), IsOk());
  EXPECT_TRUE(exported_ == first);
  EXPECT_TRUE(Contents() == before);
}

TEST_F(DirectoryExportTest, ALostStateIsMadeAgainFromAWholeLog) {
  LogDirectory("logged-name");
  ASSERT_THAT(Export(directory_), IsOk());
  EXPECT_TRUE(HasName("logged-name"));
}

TEST_F(DirectoryExportTest, ADamagedLogIsUsedUpToTheDamageAndSaysSo) {
  for (const char* name : {"sound-name", "damaged-name", "later-name"}) LogDirectory(name);
  DamageInLog("damaged-name");
  ASSERT_THAT(Export(directory_), IsOk());
  EXPECT_TRUE(HasName("sound-name"));
  EXPECT_FALSE(HasName("later-name"));
  EXPECT_EQ(header_.origin().damage(), "its log is truncated: it previously reached entry 5");
}

TEST_F(DirectoryExportTest, AStateWithoutItsLogIsUsedAndSaysSo) {
  ApplyLogged();
  std::filesystem::remove_all(directory_ + "/log");
  ASSERT_THAT(Export(directory_), IsOk());
  EXPECT_EQ(header_.origin().damage(), "its log is missing");
  std::filesystem::remove_all(directory_ + "/state");
  EXPECT_THAT(Export(directory_), StatusIs(ErrorCode::kCorruption));
}

TEST_F(DirectoryExportTest, RowsThatDoNotMatchTheirHashAreRefused) {
  ApplyLogged();
  const RowChanges forgotten{{schema::InodeKey(kRootInode), std::nullopt}};
  RequireOk(ValueOf(OpenLevelDbStore(directory_ + "/state", false))->Write(forgotten, true));
  EXPECT_THAT(Export(directory_), StatusIs(ErrorCode::kCorruption));
  EXPECT_EQ(exported_, "");
}

TEST_F(DirectoryExportTest, ADirectoryInUseIsRefused) {
  auto running = OpenAs(kMetaserverRole, directory_);
  EXPECT_THAT(Export(directory_), StatusIs(ErrorCode::kInUse));
}

TEST_F(DirectoryExportTest, OtherDirectoriesAreRefused) {
  RequireOk(OpenAs(kChunkserverRole, place_ / "chunk")->SetIdentity("c1", ServerId(1)));
  OpenAs(kMetaserverRole, place_ / "unborn");
  for (const char* name : {"chunk", "unborn", "."}) {
    EXPECT_THAT(Export(place_ / name), StatusIs(ErrorCode::kInvalidArgument)) << name;
  }
  EXPECT_THAT(Export(place_ / "none"), StatusIs(ErrorCode::kNotFound));
}

}  // namespace
}  // namespace cairn
