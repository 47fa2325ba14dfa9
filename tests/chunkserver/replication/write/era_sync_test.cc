#include "chunkserver/replication/write/era_sync.h"

#include "tests/chunkserver/replication/layers_fixture.h"

namespace cairn {
namespace {

class ErasOfADisk : public LayersTest {
 protected:
  v1::HeartbeatRequest Vitals() {
    v1::HeartbeatRequest vitals;
    cluster_.replication(kA).era_sync().AddTo(vitals);
    return vitals;
  }
};

TEST_F(ErasOfADisk, RuleS3AnOlderTokenWritesNothingAndReadsNoBases) {
  Put(kLowest, 0, "a");
  TellEra(2);
  claims_.set_era(1);
  EXPECT_EQ(Write(0, "x")->code(), ErrorCode::kTokenRefused);
  EXPECT_EQ(Read(1), Refusal(ErrorCode::kTokenRefused));
  claims_.set_era(3);
  EXPECT_EQ(Write(0, Block('c'))->code(), ErrorCode::kOk);
  claims_.set_era(1);
  claims_.clear_bases();
  EXPECT_EQ(Read(1), Block('c'));
}

TEST_F(ErasOfADisk, ATokenReadsALaterGenerationOnlyUntilTheFirstEra) {
  Put(kLowest, 0, "a");
  claims_.Clear();
  generation_ = 1;
  EXPECT_EQ(Read(1), Block('a'));
  TellEra(1);
  EXPECT_EQ(Read(1), Refusal(ErrorCode::kTokenRefused));
}

TEST_F(ErasOfADisk, RuleS4AnEraPassesWithItsLastWriteAndIsSyncedOnRequest) {
  Put(kLowest, 0, "a");
  cluster_.network().Hold(kA, kB, v1::CHUNK_REPLICATE);
  const AnswerPtr write = cluster_.Write(kA, kLowest, 0, Block('b'), ++sequence_);
  TellEra(1, 1);
  EXPECT_EQ(Vitals().passed_era(), 0u);
  cluster_.network().ReleaseAll();
  EXPECT_EQ(write->code(), ErrorCode::kOk);
  ASSERT_TRUE(Eventually([&] { return Vitals().passed_era() == 1; }));
  EXPECT_EQ(Vitals().synced_era(), 0u);
  TellEra(1, 1);
  ASSERT_TRUE(Eventually([&] { return Vitals().synced_era() == 1; }));
  EXPECT_TRUE(cluster_.store(kA).IsDurable(kLowest));
}

}  // namespace
}  // namespace cairn
