// What happens to a file whose writer ends with synced appends that are not committed (rule L5).
#include "tests/common/require.h"
#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {
namespace {

class RecoveringFilesTest : public ServiceTest {
 protected:
  void SetUp() override {
    v1::OpenSessionRequest open;
    open.set_client_id("writer");
    open.set_leases(true);
    writer_ = ValueOf(Ask<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, open)).session();
    inode_ = Create("log", writer_).attributes().inode();
    v1::CommitWriteRequest commit;
    *commit.mutable_id() = NextId(writer_);
    commit.set_inode(inode_);
    commit.set_end(5000);
    commit.add_runs()->set_count(1);
    commit.set_defers_appends(true);
    RequireOk(Ask<v1::EntryResponse>(v1::METADATA_COMMIT_WRITE, commit));
    record_.set_session(writer_);
    record_.set_size(20'000);
    record_.mutable_modify_time()->set_seconds(77);
  }
  RecoveringFiles& files() { return service_->keeper().recovering(); }
  void EvictWriter() {
    service_->keeper().ShutOut(SessionId(writer_), [](const Status& status) { RequireOk(status); });
    service_->keeper().TendLeases(UINT64_MAX);
  }
  v1::InodeRecord Recover(bool is_chunk_lost = false) {
    v1::Command command;
    command.mutable_recover_appends()->set_is_chunk_lost(is_chunk_lost);
    command.mutable_recover_appends()->set_inode(inode_);
    command.mutable_recover_appends()->set_session(writer_);
    *command.mutable_recover_appends()->mutable_record() = record_;
    EXPECT_EQ(ValueOf(state_->ProposeAndWait(command)).code(), 0u);
    files().ReleaseLeases(SessionId(writer_));
    return ValueOf(LoadInode(*state_->View(), InodeId(inode_)));
  }
  uint64_t SizeAfterRecovery() {
    EvictWriter();
    return Recover().attributes().size();
  }
  void ExpectStatToAwaitRecovery() {
    v1::GetAttributesRequest request;
    request.set_inode(inode_);
    const auto stat = Send(v1::METADATA_GET_ATTRIBUTES, request);
    EXPECT_FALSE(stat->answered());
    const v1::InodeRecord file = Recover();
    EXPECT_EQ(ValueOf(stat->Answer<v1::EntryResponse>()).attributes().size(), 20'000u);
    EXPECT_EQ(file.attributes().modify_time().seconds(), 77);
    EXPECT_EQ(file.file().cuts(0).length(), 20'000u);
    EXPECT_TRUE(file.file().sparse().empty());
    EXPECT_TRUE(files().List().empty());
  }

  uint64_t writer_ = 0;
  uint64_t inode_ = 0;
  v1::AppendRecord record_;
};

TEST_F(RecoveringFilesTest, RuleL5NobodySeesTheFileBeforeItsRecovery) {
  EvictWriter();
  ExpectStatToAwaitRecovery();
}

TEST_F(RecoveringFilesTest, RuleL5ANewLeaderRecoversForASessionThatClosedItself) {
  v1::CloseSessionRequest close;
  close.set_session(writer_);
  RequireOk(Ask<v1::CloseSessionResponse>(v1::METADATA_CLOSE_SESSION, close));
  Restart();
  service_->keeper().TendLeases(0);
  EXPECT_EQ(files().List().size(), 1u);
  ExpectStatToAwaitRecovery();
}

TEST_F(RecoveringFilesTest, RuleL5ARemovedFileStaysUntilItsRecovery) {
  RequireOk(Unlink("log", writer_));
  EvictWriter();
  EXPECT_EQ(Orphan(inode_).value_or(v1::OrphanRecord()).holders_size(), 1);
  EXPECT_EQ(Recover().attributes().size(), 20'000u);
  EXPECT_EQ(Orphan(inode_).value_or(v1::OrphanRecord()).holders_size(), 0);
}

TEST_F(RecoveringFilesTest, AFileWhoseChunkIsUnavailableIsRefused) {
  EvictWriter();
  files().SetUnavailable({{InodeId(inode_), Status(Code::kUnavailable, "no primary")}});
  EXPECT_EQ(CodeOf(Lookup("log")), Code::kUnavailable);
  EXPECT_EQ(CodeOf(Lookup("other")), Code::kNotFound);
}

TEST_F(RecoveringFilesTest, RuleL5AFileWhoseChunkIsLostBecomesIncomplete) {
  record_.Clear();
  EvictWriter();
  EXPECT_TRUE(Recover(/*is_chunk_lost=*/true).attributes().is_incomplete());
}

TEST_F(RecoveringFilesTest, ARecordOfAnotherSessionIsIgnored) {
  record_.set_session(writer_ + 1);
  EXPECT_EQ(SizeAfterRecovery(), 5000u);
}

TEST_F(RecoveringFilesTest, ARecordBeyondTheLastChunkIsIgnored) {
  record_.set_size(uint64_t{kMaxChunkSize} + 1);
  EXPECT_EQ(SizeAfterRecovery(), 5000u);
}

TEST_F(RecoveringFilesTest, RuleC9ARecordFromBeforeATruncationIsIgnored) {
  v1::SetAttributesRequest truncate;
  *truncate.mutable_id() = NextId(writer_);
  truncate.set_inode(inode_);
  truncate.set_size(4500);
  RequireOk(Ask<v1::EntryResponse>(v1::METADATA_SET_ATTRIBUTES, truncate));
  EXPECT_EQ(SizeAfterRecovery(), 4500u);
}

}  // namespace
}  // namespace cairn::testing
