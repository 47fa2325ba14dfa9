#include "chunkserver/replication/write/fold_path.h"

#include "tests/chunkserver/replication/layers_fixture.h"

namespace cairn {
namespace {

class RuleS6Fold : public LayersTest {
 protected:
  RuleS6Fold() {
    *fold_.mutable_chunk() = cluster_.Address(kLowest);
    *fold_.mutable_upper() = claims_.bases(0);
  }
  void CutLowest(uint64_t length) {
    fold_.mutable_chunk()->set_generation(1);
    v1::Cut& cut = *fold_.mutable_chunk()->add_cuts();
    cut.set_generation(1);
    cut.set_length(length);
  }
  AnswerPtr Fold() { return cluster_.Call(kA, v1::CHUNK_FOLD, request_); }
  void ExpectEverywhere(const std::string& bytes) {
    for (const ServerId server : {kA, kB, kC}) {
      EXPECT_EQ(cluster_.store(server).Bytes(kLowest), bytes);
      EXPECT_TRUE(cluster_.store(server).IsDurable(kLowest));
    }
  }

  v1::FoldChunksRequest request_;
  v1::FoldChunksRequest::Fold& fold_ = *request_.add_folds();
};

TEST_F(RuleS6Fold, TrimsCopiesAndSyncsAndCanBeRepeated) {
  Put(kLowest, 0, "aaaaa");
  Put(kMiddle, 1, "b");
  Put(kMiddle, 4, "b");
  CutLowest(size_t{3} * kBlockSize);
  request_.set_only_count(true);
  const auto counted = Fold()->Get()->Parse<v1::FoldChunksResponse>();
  EXPECT_EQ(counted->lower_blocks(), 5u);
  EXPECT_EQ(counted->hidden_blocks(), 3u);
  request_.set_only_count(false);
  for (int round = 0; round < 2; ++round) {
    ASSERT_EQ(Fold()->code(), ErrorCode::kOk);
    ExpectEverywhere(Blocks("aba.b"));
  }
}

TEST_F(RuleS6Fold, WithoutAnUpperLayerItOnlyTrims) {
  Put(kLowest, 0, "aa");
  CutLowest(kBlockSize);
  fold_.clear_upper();
  ASSERT_EQ(Fold()->code(), ErrorCode::kOk);
  ExpectEverywhere(Block('a'));
}

TEST_F(RuleS6Fold, ALostBlockOrChunkStopsItUnlessAMemberHasIt) {
  fold_.set_must_exist(true);
  EXPECT_EQ(Fold()->code(), ErrorCode::kIoError);
  Put(kMiddle, 0, "b");
  ASSERT_TRUE(cluster_.store(kA).Drop(kMiddle).ok());
  ASSERT_EQ(Fold()->code(), ErrorCode::kOk);
  ExpectEverywhere(Block('b'));
  for (const ServerId server : {kA, kB, kC}) cluster_.store(server).Corrupt(kMiddle, 0);
  EXPECT_EQ(Fold()->code(), ErrorCode::kIoError);
}

TEST_F(RuleS6Fold, ItIsRefusedInALaterEra) {
  Put(kMiddle, 0, "b");
  TellEra(1);
  EXPECT_EQ(Fold()->code(), ErrorCode::kTokenRefused);
  EXPECT_FALSE(cluster_.store(kA).Has(kLowest));
}

TEST_F(RuleS6Fold, ItTakesHalfOfTheReserveOfAFullDiskAndNoMore) {
  Put(kMiddle, 0, "b");
  const uint64_t reserve = AdmissionReserve(*cluster_.store(kB).Space());
  OwnSpace& space = cluster_.replication(kB).parts().disk.space();
  cluster_.store(kB).SetAvailable(reserve / 2);
  ASSERT_TRUE(Eventually([&] { return space.fold_bytes() == 0; }));
  EXPECT_EQ(Fold()->code(), ErrorCode::kNoSpace);
  for (const ServerId server : {kA, kB}) cluster_.store(server).SetAvailable(reserve);
  ASSERT_TRUE(Eventually([&] { return space.fold_bytes() > 0; }));
  EXPECT_EQ(Fold()->code(), ErrorCode::kOk);
}

TEST_F(RuleS6Fold, TheSpaceThatItBorrowsStaysAvailableToWriters) {
  Put(kMiddle, 0, "bb");
  OwnSpace& space = cluster_.replication(kB).parts().disk.space();
  cluster_.store(kB).SetAvailable(AdmissionReserve(*cluster_.store(kB).Space()) +
                                  OwnSpace::kAdmittedUnseen);
  ASSERT_TRUE(Eventually([&] { return space.available_bytes() == 0; }));
  ASSERT_EQ(Fold()->code(), ErrorCode::kOk);  // The fake disk's space does not shrink.
  EXPECT_TRUE(Eventually([&] { return space.available_bytes() == uint64_t{2} * kBlockSize; }));
}

TEST_F(RuleS6Fold, AReaderSkipsTheChunksBeforeTheCursor) {
  Put(kLowest, 0, "a");
  Put(kMiddle, 0, "b");
  claims_.mutable_bases(0)->set_first_chunk(1);
  EXPECT_EQ(Read(1), Blocks("a"));
}

TEST_F(RuleS6Fold, RuleS10APruneFreesOnlyWhatEveryViewerHidesAndSyncsThatFirst) {
  Put(kLowest, 0, "aaaaaa");
  Put(kMiddle, 0, "bbbb");
  Put(kTop, 1, "cccc");
  fold_.clear_upper();
  request_.set_prune(true);
  for (const ChunkId upper : {kMiddle, kTop}) {
    fold_.add_viewers()->add_layers()->set_id(upper.inode.value);
  }
  fold_.add_viewers()->set_length(kBlockSize + 1);
  ASSERT_EQ(Fold()->code(), ErrorCode::kOk);
  ExpectEverywhere(Blocks("aa..aa"));
  for (const ChunkId upper : {kMiddle, kTop}) EXPECT_TRUE(cluster_.store(kC).IsDurable(upper));
}

}  // namespace
}  // namespace cairn
