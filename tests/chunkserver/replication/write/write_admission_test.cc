#include "chunkserver/replication/write/write_admission.h"
#include "common/crc32c.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {
namespace {

// Writes the second block, and repeats that as a mount would while the primary asks for room.
ErrorCode WriteSecondBlock(ReplicationCluster& cluster) {
  ErrorCode code = ErrorCode::kUnavailable;
  Eventually([&] {
    code = cluster.Write(kA, kChunk, kBlockSize, Block('y'), 2)->code();
    return code != ErrorCode::kUnavailable;
  });
  return code;
}

class WriteAdmissionTest : public testing::Test {
 protected:
  void ServeByAll() {
    cluster_.SetGroup({{kA}, {kB}, {kC}}, 2);
    cluster_.WaitReady(kA);
  }
  ReplicationCluster cluster_;
};

TEST_F(WriteAdmissionTest, IsRefusedByOneThatIsNotThePrimary) {
  ServeByAll();
  EXPECT_EQ(cluster_.Write(kB, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kNotPrimary);
}

TEST_F(WriteAdmissionTest, IsRefusedBelowMinActive) {
  cluster_.Kill(kB);
  cluster_.Kill(kC);
  cluster_.SetGroup({{kA}, {kB, false}, {kC, false}}, 2);
  EXPECT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kBelowMinActive);
}

TEST(RuleC7Admission, AFullMemberRefusesBeforeTheWriteIsOrderedAnywhere) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  cluster.store(kB).SetAvailable(1000);
  // The first write tells the primary how things are there.
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(WriteSecondBlock(cluster), ErrorCode::kNoSpace);
  EXPECT_EQ(cluster.store(kA).Bytes(kChunk), Block('x'));
  EXPECT_TRUE(cluster.reports().empty());
  cluster.store(kB).SetAvailable(uint64_t{1} << 40);
  uint64_t sequence = 3;
  EXPECT_TRUE(Eventually([&] {
    return cluster.Write(kA, kChunk, kBlockSize, Block('z'), sequence++)->code() == ErrorCode::kOk;
  }));
}

TEST_F(WriteAdmissionTest, RuleS8AFullDiskRefusesNothingForGoodWhileTheTrashHasRoom) {
  ServeByAll();
  cluster_.store(kA).SetAvailable(1000);
  OwnSpace& space = cluster_.replication(kA).parts().disk.space();
  ASSERT_TRUE(Eventually([&] { return space.available_bytes() == 0; }));
  space.SetFreesRoom(true);
  EXPECT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kUnavailable);
  space.SetFreesRoom(false);
  EXPECT_EQ(WriteSecondBlock(cluster_), ErrorCode::kNoSpace);
}

TEST_F(WriteAdmissionTest, AWriterCannotOutrunTheFigureOfAnAlmostFullDisk) {
  ServeByAll();
  OwnSpace& space = cluster_.replication(kA).parts().disk.space();
  const uint64_t full = AdmissionReserve(*cluster_.store(kA).Space()) + OwnSpace::kAdmittedUnseen;
  cluster_.store(kA).SetAvailable(full + kBlockSize);
  ASSERT_TRUE(Eventually([&] { return space.available_bytes() == kBlockSize; }));
  cluster_.store(kA).SetAvailable(full);
  EXPECT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kNoSpace);
}

TEST(RuleC7Admission, AnOldReportOfAFullDiskIsCheckedBeforeItRefusesAWrite) {
  for (const bool freed : {true, false}) {
    ReplicationCluster cluster;
    cluster.SetGroup({{kA}, {kB}});
    cluster.WaitReady(kA);
    cluster.store(kB).SetAvailable(1000);
    ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
    if (freed) cluster.store(kB).SetAvailable(uint64_t{1} << 40);
    const Deadline old = Deadline::After(PeerHealth::kAskSpaceEvery);
    ASSERT_TRUE(Eventually([&] { return old.Passed(); }));
    EXPECT_EQ(WriteSecondBlock(cluster), freed ? ErrorCode::kOk : ErrorCode::kNoSpace);
  }
}

TEST_F(WriteAdmissionTest, WhatHasRoomIsWrittenAndHolesAreMadeThoughAllDisksAreFull) {
  ServeByAll();
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  for (const ServerId server : {kA, kB, kC}) cluster_.store(server).SetAvailable(1000);
  uint64_t sequence = 2;
  uint32_t block = 1;  // another one each time: what was written has its room
  ASSERT_TRUE(Eventually([&] {
    return cluster_.Write(kA, kChunk, ++block * kBlockSize, Block('y'), sequence++)->code() ==
           ErrorCode::kNoSpace;
  }));
  EXPECT_EQ(cluster_.Write(kA, kChunk, 0, Block('z'), sequence++)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kB).Bytes(kChunk).substr(0, kBlockSize), Block('z'));
  v1::WriteChunkRequest hole;
  *hole.mutable_chunk() = cluster_.Address(kChunk);
  hole.set_sequence(sequence);
  hole.set_fill(v1::WriteChunkRequest::FILL_HOLE);
  hole.set_length((block + 1) * kBlockSize);
  EXPECT_EQ(cluster_.Call(kA, v1::CHUNK_WRITE, hole)->code(), ErrorCode::kOk);
  EXPECT_EQ(cluster_.store(kC).Bytes(kChunk), "");
}

TEST(RuleC7Admission, WritesStopWhileAMemberHasMoreRoomThanItsStoreKeepsForOrderedOnes) {
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}});
  cluster.WaitReady(kA);
  const uint64_t kept = AdmissionReserve(*cluster.store(kB).Space());
  cluster.store(kB).SetAvailable(kept + OwnSpace::kAdmittedUnseen);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('x'), 1)->code(), ErrorCode::kOk);
  EXPECT_EQ(WriteSecondBlock(cluster), ErrorCode::kNoSpace);
}

TEST_F(WriteAdmissionTest, MappedOverwritesOnFullCopyOnWriteDisksUseTheReserveAndThenWait) {
  ServeByAll();
  uint64_t sequence = 0;
  const auto write = [&](uint32_t block, bool is_mapped) {
    const std::string bytes = Block('x');
    v1::WriteChunkRequest request;
    *request.mutable_chunk() = cluster_.Address(kChunk);
    request.set_offset(block * kBlockSize);
    request.set_sequence(++sequence);
    request.add_crcs(Crc32c(bytes.data(), bytes.size()));
    request.set_is_mapped(is_mapped);
    return cluster_.Call(kA, v1::CHUNK_WRITE, request, Payload::CopyOf(bytes))->code();
  };
  ASSERT_EQ(write(0, /*is_mapped=*/false), ErrorCode::kOk);
  const uint64_t full = AdmissionReserve(*cluster_.store(kA).Space()) + OwnSpace::kAdmittedUnseen;
  cluster_.store(kA).SetAvailable(full, /*copies_on_write=*/true);
  ASSERT_TRUE(Eventually([&] { return write(0, /*is_mapped=*/false) == ErrorCode::kNoSpace; }));
  EXPECT_EQ(write(0, /*is_mapped=*/true), ErrorCode::kOk);
  EXPECT_EQ(write(1, /*is_mapped=*/true), ErrorCode::kNoSpace);
  cluster_.store(kB).SetAvailable(kMaxFoldBytes);
  EXPECT_TRUE(Eventually([&] { return write(0, /*is_mapped=*/true) == ErrorCode::kUnavailable; }));
  cluster_.store(kB).SetAvailable(full);
  EXPECT_TRUE(Eventually([&] { return write(0, /*is_mapped=*/true) == ErrorCode::kOk; }));
}

TEST(RuleC7Admission, AFullDiskThatWillBePassedByHasWritesTriedAgain) {
  for (const ServerId full : {kA, kB}) {
    ReplicationCluster cluster;
    cluster.SetGroup({{kA}, {kB}});
    cluster.WaitReady(kA);
    OwnSpace& space = cluster.replication(full).parts().disk.space();
    space.SetHasRoomElsewhere(true);
    cluster.store(full).SetAvailable(1000);
    uint64_t sequence = 0;
    const auto write = [&] {
      ++sequence;
      return cluster.Write(kA, {InodeId(sequence), 0}, 0, Block('x'), sequence)->code();
    };
    ErrorCode refusal = ErrorCode::kOk;
    ASSERT_TRUE(Eventually([&] { return (refusal = write()) != ErrorCode::kOk; }));
    EXPECT_EQ(refusal, ErrorCode::kUnavailable);
    space.SetHasRoomElsewhere(false);
    EXPECT_TRUE(Eventually([&] { return write() == ErrorCode::kNoSpace; }));
  }
}

}  // namespace
}  // namespace cairn
