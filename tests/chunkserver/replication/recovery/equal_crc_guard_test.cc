#include "chunkserver/replication/recovery/equal_crc_guard.h"

#include <gtest/gtest.h>

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/store/content_mark.h"
#include "tests/chunkserver/replication/recovery_fixture.h"
#include "tests/common/equal_crcs.h"

namespace cairn {
namespace {

// Only `ahead` has the last write, which has kept the block's CRC.
class RuleC15Recovery : public RecoveryTest {
 protected:
  void WriteOnlyTo(ServerId ahead) {
    ASSERT_EQ(cluster_.Write(kA, kChunk, 0, EqualCrcBlock('o'), 1)->code(), ErrorCode::kOk);
    ChunkInfo row = RowAt(ahead);
    ++row.version.counter;
    PutBlock(cluster_.store(ahead), row, 0, EqualCrcBlock('n'));
  }
  ChunkInfo RowAt(ServerId server) { return **cluster_.store(server).Info(kChunk); }
  std::string Letters() {
    std::string letters;
    for (const ServerId server : {kA, kB, kC}) letters += cluster_.store(server).Bytes(kChunk)[0];
    return letters;
  }
  template <typename Request>
  Result<RawReply> CallAsPrimary(v1::Method method, Request request) {
    request.set_group(kGroup.value);
    request.set_epoch(cluster_.epoch());
    return cluster_.Call(kC, method, request, {}, kA)->Get();
  }
  void BeginOldBackfill() {
    cluster_.network().Cut(kA, kC);
    cluster_.SetGroup({{kA}, {kC, false}});
    cluster_.WaitReady(kA);
    ASSERT_TRUE(CallAsPrimary(v1::CHUNK_BEGIN_CATCH_UP, v1::BeginCatchUpRequest()));
  }
  ChunkCopy ListAtC() {
    v1::ListBlocksRequest request;
    request.set_inode(kChunk.inode.value);
    const RawReply reply = CallAsPrimary(v1::CHUNK_LIST_BLOCKS, request).value();
    return CopyOfListing(kC, reply.Parse<v1::ListBlocksResponse>().value()).value();
  }
  // What an old primary does if all CRCs are equal.
  bool ListAndInstallRow() {
    ListAtC();
    v1::InstallBlocksRequest install;
    *install.mutable_summary() = SummaryOf(RowAt(kA));
    install.set_chunk_size(kTestChunkSize);
    return CallAsPrimary(v1::CHUNK_INSTALL_BLOCKS, install).has_value();
  }
};

TEST_F(RuleC15Recovery, ABackfillCopiesTheBlockAndKeepsTheOldOne) {
  WriteOnlyTo(kA);
  cluster_.SetGroup({{kA}, {kB, false}, {kC, false}});
  ASSERT_TRUE(AllBecomeActive());
  EXPECT_EQ(Letters(), "nnn");
  EXPECT_TRUE(cluster_.store(kC).AsideBytes(kChunk) == EqualCrcBlock('o'));
}

TEST_F(RuleC15Recovery, ANewPrimaryTakesTheBlockFromAReplicaThatIsAhead) {
  WriteOnlyTo(kC);
  cluster_.SetGroup({{kB}, {kC}, {kA}});
  cluster_.WaitReady(kB);
  EXPECT_EQ(Letters(), "nnn");
}

TEST_F(RuleC15Recovery, AMarkedChunkIsComparedAlthoughItsVersionIsEqual) {
  WriteOnlyTo(kA);
  ChunkInfo row = RowAt(kA);
  SetContentMark(row, "o");
  PutBlock(cluster_.store(kC), row, 0, EqualCrcBlock('o'));
  cluster_.SetGroup({{kA}, {kB, false}, {kC, false}});
  ASSERT_TRUE(AllBecomeActive());
  EXPECT_EQ(Letters(), "nnn");
}

TEST_F(RuleC15Recovery, ASyncingMemberThatAppliesAWriteOverAGapIsCompared) {
  WriteOnlyTo(kA);
  cluster_.network().Cut(kA, kC);
  cluster_.SetGroup({{kA}, {kC, false}});
  cluster_.WaitReady(kA);
  const std::string next = Block('x');
  ASSERT_EQ(cluster_.Write(kA, kChunk, kBlockSize, next, 2)->code(), ErrorCode::kOk);
  v1::BeginCatchUpRequest begin;
  begin.set_compares_hashes(true);
  ASSERT_TRUE(CallAsPrimary(v1::CHUNK_BEGIN_CATCH_UP, begin));
  v1::ReplicateRequest late;
  late.set_version_epoch(RowAt(kA).version.epoch.value);
  late.set_version_counter(RowAt(kA).version.counter);
  *late.mutable_write()->mutable_chunk() = cluster_.Address(kChunk);
  late.mutable_write()->set_offset(kBlockSize);
  late.mutable_write()->set_sequence(2);
  late.mutable_write()->add_crcs(Crc32c(next.data(), next.size()));
  const Payload data = cluster_.store(kA).FetchBlocks(kChunk, 1, 1)->data;
  ASSERT_EQ(cluster_.Call(kC, v1::CHUNK_REPLICATE, late, data, kA)->code(), ErrorCode::kOk);
  cluster_.network().Cut(kA, kC, false);
  ASSERT_TRUE(Eventually([&] { return cluster_.IsActive(kC); }));
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk)[0], 'n');
}

TEST_F(RuleC15Recovery, DamageIsNotRepairedWithAnOutdatedBlock) {
  WriteOnlyTo(kA);
  cluster_.store(kA).Corrupt(kChunk, 0);
  EXPECT_EQ(ReadAtA()->code(), ErrorCode::kIoError);
}

TEST_F(RuleC15Recovery, AReplicaFetchesWhatAnOldPrimarySkips) {
  WriteOnlyTo(kA);
  ASSERT_TRUE(CallAsPrimary(v1::CHUNK_BEGIN_CATCH_UP, v1::BeginCatchUpRequest()));
  v1::InstallBlocksRequest install;
  *install.mutable_summary() = SummaryOf(RowAt(kA));
  install.set_chunk_size(kTestChunkSize);
  ASSERT_TRUE(CallAsPrimary(v1::CHUNK_INSTALL_BLOCKS, install));
  EXPECT_EQ(Letters(), "non");
}

TEST_F(RuleC15Recovery, AReplicaWithTheSameHistoryKeepsItsBytesUnderAnOldPrimary) {
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, EqualCrcBlock('n'), 1)->code(), ErrorCode::kOk);
  PutBlock(cluster_.store(kA), RowAt(kA), 0, EqualCrcBlock('o'));
  ASSERT_TRUE(CallAsPrimary(v1::CHUNK_BEGIN_CATCH_UP, v1::BeginCatchUpRequest()));
  ASSERT_TRUE(ListAndInstallRow());
  EXPECT_EQ(Letters(), "onn");
}

TEST_F(RuleC15Recovery, AnOldPrimaryCanRepairFromASyncingMember) {
  WriteOnlyTo(kA);
  BeginOldBackfill();
  EXPECT_EQ(ListAtC().suspect_count(), 0u);
  ASSERT_TRUE(ListAndInstallRow());
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk)[0], 'n');
}

TEST_F(RuleC15Recovery, ARetryOfAnOldPrimaryFetchesAgainOnlyAfterAWrite) {
  WriteOnlyTo(kA);
  ASSERT_TRUE(CallAsPrimary(v1::CHUNK_BEGIN_CATCH_UP, v1::BeginCatchUpRequest()));
  ASSERT_TRUE(ListAndInstallRow());
  ASSERT_TRUE(ListAndInstallRow());
  EXPECT_EQ(cluster_.network().Calls(kC, kA, v1::CHUNK_FETCH_BLOCKS), 1);
  ChunkInfo row = RowAt(kA);
  ++row.version.counter;
  PutBlock(cluster_.store(kA), row, 0, EqualCrcBlock('w'));
  ASSERT_TRUE(ListAndInstallRow());
  EXPECT_EQ(Letters(), "wow");
}

TEST_F(RuleC15Recovery, AMemberSavesItsDivergedVersionUnderAnOldPrimary) {
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('o'), 1)->code(), ErrorCode::kOk);
  cluster_.store(kC).Diverge(kChunk, 0, 'n');
  BeginOldBackfill();
  ASSERT_TRUE(ListAndInstallRow());
  EXPECT_TRUE(cluster_.store(kC).diverged().Contains(kChunk));
}

TEST_F(RuleC15Recovery, ConfirmingWritesLeavesSealedChunksAlone) {
  WriteOnlyTo(kA);
  ProvisionalWrites& provisional = cluster_.replication(kC).parts().disk.provisional();
  ChunkWrite write;
  write.id = kChunk;
  write.group = kGroup;
  ChunkInfo row = RowAt(kC);
  row.last_session = SessionId();
  row.last_sequence = provisional.Mark(write, kC).sequence;
  PutBlock(cluster_.store(kC), row, 0, Block('x'));
  cluster_.store(kC).SealAll();
  ASSERT_TRUE(provisional.Confirm(kGroup).ok());
  EXPECT_TRUE(HasContentMark(RowAt(kC)));
}

}  // namespace
}  // namespace cairn
