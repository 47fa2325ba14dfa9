#include "common/data_directory.h"

#include <gtest/gtest.h>

#include <fstream>

#include "common/crc32c.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

using ::testing::HasSubstr;

class DataDirectoryTest : public ::testing::Test {
 protected:
  Result<std::unique_ptr<DataDirectory>> Open(std::string_view role = kChunkserverRole,
                                              const std::string& boot = "boot-a") {
    return DataDirectory::Open(PosixFiles(), path_, role, boot);
  }
  // A start that ends as by kill -9.
  void StartAndDie(const std::string& boot = "boot-a") {
    ASSERT_THAT(Open(kChunkserverRole, boot), IsOk());
  }
  std::string Identity() { return *LoadFile(PosixFiles(), path_ + "/identity"); }
  void WriteIdentity(const std::string& text) {
    std::ofstream(path_ + "/identity", std::ios::trunc) << text;
  }

  TemporaryDirectory place_;
  const std::string path_ = place_ / "deep/data";
};

TEST_F(DataDirectoryTest, AnEmptyDirectoryGetsADiskButNoCluster) {
  const auto directory = Open();
  ASSERT_THAT(directory, IsOk());
  EXPECT_EQ((*directory)->incarnation(), Incarnation(1));
  EXPECT_EQ((*directory)->disk_uuid().size(), 32u);
  EXPECT_FALSE((*directory)->has_identity());
  EXPECT_TRUE((*directory)->clean_stop());
  EXPECT_FALSE((*directory)->unclean_boot());
}

TEST_F(DataDirectoryTest, EveryStartCountsAndKeepsWhoItIs) {
  std::string disk;
  {
    const auto first = Open();
    disk = (*first)->disk_uuid();
    ASSERT_THAT((*first)->SetIdentity("c1", ServerId(7)), IsOk());
  }
  for (uint64_t start = 2; start < 5; ++start) {
    const auto directory = Open();
    ASSERT_THAT(directory, IsOk());
    EXPECT_EQ((*directory)->incarnation(), Incarnation(start));
    EXPECT_EQ((*directory)->disk_uuid(), disk);
    EXPECT_EQ((*directory)->identity().cluster_id, "c1");
    EXPECT_EQ((*directory)->identity().server, ServerId(7));
  }
}

TEST_F(DataDirectoryTest, TwoProcessesDoNotShareIt) {
  const auto first = Open();
  ASSERT_THAT(first, IsOk());
  EXPECT_THAT(Open(), StatusIs(ErrorCode::kInUse));
}

TEST_F(DataDirectoryTest, AnotherClusterIsRefusedByName) {
  const auto directory = Open();
  ASSERT_THAT((*directory)->SetIdentity("c1", ServerId(7)), IsOk());
  EXPECT_THAT((*directory)->SetIdentity("c1", ServerId(7)), IsOk());
  const Status status = (*directory)->SetIdentity("c2", ServerId(7));
  EXPECT_THAT(status, StatusIs(ErrorCode::kWrongCluster));
  EXPECT_THAT(status.message(), HasSubstr("c1"));
  EXPECT_THAT(status.message(), HasSubstr("c2"));
}

TEST_F(DataDirectoryTest, AnotherRoleIsRefused) {
  StartAndDie();
  EXPECT_THAT(Open(kMetaserverRole), StatusIs(ErrorCode::kInvalidArgument));
}

TEST_F(DataDirectoryTest, OneThatLostItsIdentityIsNotTakenForNew) {
  ASSERT_THAT(PosixFiles().MakeDirectory(path_ + "/chunks"), IsOk());
  EXPECT_THAT(Open(), StatusIs(ErrorCode::kInvalidArgument));
}

TEST_F(DataDirectoryTest, ADamagedIdentityIsRefused) {
  StartAndDie();
  std::string text = Identity();
  text[text.find("incarnation") + 12] = '9';
  WriteIdentity(text);
  EXPECT_THAT(Open(), StatusIs(ErrorCode::kCorruption));
  WriteIdentity("");
  EXPECT_THAT(Open(), StatusIs(ErrorCode::kCorruption));
}

TEST_F(DataDirectoryTest, AnIdentityThatNoServerCanHaveIsRefused) {
  StartAndDie();
  for (const char* lines : {"cluster c1\nserver 0\nincarnation 1\n",
                            "cluster \nserver 7\nincarnation 1\n",
                            "cluster c1\nserver 4294967303\nincarnation 1\n",
                            "cluster c1\nserver 7\nincarnation 18446744073709551615\n"}) {
    std::string text = "cairn data directory\nformat 1\nrole chunkserver\nclean 1\n";
    text += lines;
    WriteIdentity(text + fmt::format("crc32c {:08x}\n", Crc32c(text.data(), text.size())));
    EXPECT_THAT(Open(), StatusIs(ErrorCode::kCorruption)) << lines;
  }
}

TEST_F(DataDirectoryTest, OneWhoseDiskFailedIsRefusedWithTheCause) {
  ASSERT_THAT((*Open())->MarkDiskFailed(Status(ErrorCode::kIoError, "sync chunk 5")), IsOk());
  for (int start = 0; start < 2; ++start) {
    const auto opened = Open();
    ASSERT_THAT(opened, StatusIs(ErrorCode::kDiskFailed));
    EXPECT_THAT(opened.error().message(), HasSubstr("sync chunk 5"));
    EXPECT_THAT(opened.error().message(), HasSubstr("cairn disk readmit"));
    EXPECT_THAT(opened.error().message(), HasSubstr("Do not erase it"));
  }
}

TEST_F(DataDirectoryTest, ANewerFormatIsRefused) {
  ASSERT_THAT(PosixFiles().MakeDirectory(path_), IsOk());
  WriteIdentity("cairn data directory\nformat 99\ncrc32c b58fc30f\n");
  const auto opened = Open();
  EXPECT_THAT(opened, StatusIs(ErrorCode::kUnimplemented));
}

TEST_F(DataDirectoryTest, TheFormatRisesOnlyOnRequestAndNeverFalls) {
  EXPECT_EQ((*Open())->format(), 1u);
  EXPECT_THAT((*Open())->RaiseFormat(kMaxClusterVersion + 1), StatusIs(ErrorCode::kNotSupported));
  EXPECT_EQ((*Open())->format(), 1u);
  EXPECT_THAT((*Open())->RaiseFormat(2), IsOk());
  EXPECT_THAT((*Open())->RaiseFormat(1), IsOk());
  EXPECT_EQ((*Open())->format(), 2u);
}

TEST_F(DataDirectoryTest, KillWithoutRebootIsUncleanButTheCacheSurvived) {
  StartAndDie();
  const auto directory = Open();
  EXPECT_FALSE((*directory)->clean_stop());
  EXPECT_FALSE((*directory)->unclean_boot());
}

TEST_F(DataDirectoryTest, ACleanStopForgivesTheReboot) {
  ASSERT_THAT((*Open())->MarkCleanStop(), IsOk());
  const auto directory = Open(kChunkserverRole, "boot-b");
  EXPECT_TRUE((*directory)->clean_stop());
  EXPECT_FALSE((*directory)->unclean_boot());
}

TEST(RuleM2, AnUncleanBootIsRememberedUntilTheStoresWereRepaired) {
  TemporaryDirectory place;
  const auto open = [&](const char* boot) {
    return *DataDirectory::Open(PosixFiles(), place / "d", kMetaserverRole, boot);
  };
  open("boot-a");
  EXPECT_TRUE(open("boot-b")->unclean_boot());
  EXPECT_TRUE(open("boot-b")->unclean_boot());  // killed before the repair was done
  ASSERT_THAT(open("boot-b")->MarkRecovered(), IsOk());
  EXPECT_FALSE(open("boot-b")->unclean_boot());
  EXPECT_TRUE(open("boot-c")->unclean_boot());
}

TEST(RuleM2, WhatIsWrittenAfterACleanStopBelongsToTheNewBoot) {
  TemporaryDirectory place;
  const auto open = [&](const char* boot) {
    return *DataDirectory::Open(PosixFiles(), place / "d", kMetaserverRole, boot);
  };
  ASSERT_THAT(open("boot-a")->MarkCleanStop(), IsOk());
  open("boot-b");
  EXPECT_FALSE(open("boot-b")->unclean_boot());
  EXPECT_TRUE(open("boot-a")->unclean_boot());
}

// A directory of format 3, last left by kill -9 in boot "boot" and mount "first".
class DataDirectoryOfFormat3 : public DataDirectoryTest {
 protected:
  DataDirectoryOfFormat3() { EXPECT_THAT(Start()->RaiseFormat(3), IsOk()); }
  std::unique_ptr<DataDirectory> Start(const std::string& mount = "first",
                                       const std::string& boot = "boot") {
    return *DataDirectory::Open(PosixFiles(), path_, kChunkserverRole, boot,
                                [&](const std::string&) { return mount; });
  }
};
using RuleC2DataDirectory = DataDirectoryOfFormat3;

TEST_F(RuleC2DataDirectory, AKillInTheSameMountLosesNothing) {
  const auto directory = Start();
  EXPECT_FALSE(directory->unclean_boot());
  EXPECT_EQ(directory->cache_id(), "boot");
}

TEST_F(RuleC2DataDirectory, AnUncleanStopAndANewMountCountAsALossOfPower) {
  EXPECT_TRUE(Start("second")->unclean_boot());
  auto directory = Start("second");  // It was killed before the repair was done.
  EXPECT_TRUE(directory->unclean_boot());
  const std::string cache = directory->cache_id();
  EXPECT_NE(cache, "boot");
  EXPECT_EQ(directory->boot_id(), "boot");
  ASSERT_THAT(directory->MarkRecovered(), IsOk());
  directory.reset();
  EXPECT_FALSE(Start("second")->unclean_boot());
  EXPECT_EQ(Start("second")->cache_id(), cache);
  EXPECT_NE(Start("third")->cache_id(), cache);
}

TEST_F(RuleC2DataDirectory, ACleanStopForgivesANewMount) {
  ASSERT_THAT(Start()->MarkCleanStop(), IsOk());
  EXPECT_EQ(Start("second")->cache_id(), "boot");
  EXPECT_FALSE(Start("second")->unclean_boot());
}

TEST_F(RuleC2DataDirectory, ACleanStopForgivesARebootAlsoIfTheNextStartIsKilled) {
  ASSERT_THAT(Start()->MarkCleanStop(), IsOk());
  EXPECT_EQ(Start("second", "boot-2")->cache_id(), "boot");
  EXPECT_EQ(Start("second", "boot-2")->cache_id(), "boot");
  ASSERT_THAT(Start("second", "boot-2")->MarkCleanStop(), IsOk());
  EXPECT_EQ(Start("third", "boot-3")->cache_id(), "boot");
  EXPECT_EQ(Start("third", "boot-3")->boot_id(), "boot-3");
}

TEST_F(RuleC2DataDirectory, ACleanStopDoesNotForgiveAnEarlierLossOfPower) {
  ASSERT_THAT(Start()->MarkCleanStop(), IsOk());
  Start("second", "boot-2");
  auto directory = Start("third", "boot-3");
  const std::string cache = directory->cache_id();
  EXPECT_NE(cache, "boot");
  ASSERT_THAT(directory->MarkRecovered(), IsOk());
  ASSERT_THAT(directory->MarkCleanStop(), IsOk());
  directory.reset();
  EXPECT_EQ(Start("fourth", "boot-4")->cache_id(), cache);
}

TEST_F(DataDirectoryTest, BelowFormat3ARebootChangesTheCacheIdAndAKillDoesNot) {
  ASSERT_THAT((*Open())->MarkCleanStop(), IsOk());
  EXPECT_EQ((*Open(kChunkserverRole, "boot-b"))->cache_id(), "boot-b");
  EXPECT_EQ((*Open(kChunkserverRole, "boot-b"))->cache_id(), "boot-b");
}

TEST_F(RuleC2DataDirectory, WithoutProofOfTheMountOnlyACleanStopLosesNothing) {
  ASSERT_THAT(Start()->MarkCleanStop(), IsOk());
  EXPECT_EQ(Start("")->cache_id(), "boot");
  EXPECT_TRUE(Start("")->unclean_boot());
  EXPECT_NE(Start("")->cache_id(), "boot");
}

TEST_F(DataDirectoryOfFormat3, AnOfferStaysUntilItIsConfirmed) {
  EXPECT_FALSE(Start()->inherited_offer());
  auto directory = Start();
  EXPECT_TRUE(directory->inherited_offer());
  const uint64_t offer = directory->stamp().offer;
  ASSERT_THAT(directory->ConfirmStamp(5, offer + 1, false), IsOk());
  EXPECT_EQ(directory->stamp().token, 0u);
  ASSERT_THAT(directory->ConfirmStamp(5, offer, false), IsOk());
  directory.reset();
  const DiskStamp stamp = Start()->stamp();
  EXPECT_EQ(stamp.number, 5u);
  EXPECT_EQ(stamp.token, offer);
  EXPECT_NE(stamp.offer, offer);
}

TEST_F(DataDirectoryOfFormat3, DamageIsRememberedUntilTheClusterHasRecordedIt) {
  ASSERT_THAT(Start()->MarkDamaged(Status(ErrorCode::kCorruption, "bad\nlog \xff")), IsOk());
  ASSERT_THAT(Start()->MarkCleanStop(), IsOk());
  auto directory = Start();
  EXPECT_EQ(directory->damage(), "bad?log ?");
  ASSERT_THAT(directory->ConfirmStamp(1, directory->stamp().offer, true), IsOk());
  directory.reset();
  EXPECT_EQ(Start()->damage(), "");
}

TEST_F(DataDirectoryOfFormat3, ARestoredClusterBeginsWithoutAStamp) {
  const auto directory = Start();
  ASSERT_THAT(directory->SetIdentity("c1", ServerId(1)), IsOk());
  ASSERT_THAT(directory->ConfirmStamp(9, directory->stamp().offer, false), IsOk());
  ASSERT_THAT(directory->ChangeCluster("c2"), IsOk());
  EXPECT_EQ(directory->stamp().number, 0u);
}

TEST_F(DataDirectoryTest, BelowFormat3NothingNewIsStored) {
  const auto directory = Open();
  ASSERT_THAT((*directory)->RaiseFormat(2), IsOk());
  const std::string before = Identity();
  ASSERT_THAT((*directory)->OfferStamp(), IsOk());
  ASSERT_THAT((*directory)->MarkDamaged(Status(ErrorCode::kCorruption, "bad log")), IsOk());
  EXPECT_EQ(Identity(), before);
  EXPECT_THAT(before, HasSubstr("boot boot-a\nclean 0\ncrc32c "));
  EXPECT_NE((*directory)->cache_id(), "boot-a");
}

TEST_F(DataDirectoryTest, NonsenseIsNoIdentity) {
  const auto directory = Open();
  EXPECT_THAT((*directory)->SetIdentity("", ServerId(1)), StatusIs(ErrorCode::kInvalidArgument));
  EXPECT_THAT((*directory)->SetIdentity("a\nb", ServerId(1)),
              StatusIs(ErrorCode::kInvalidArgument));
  EXPECT_THAT((*directory)->SetIdentity("c1", ServerId(0)),
              StatusIs(ErrorCode::kInvalidArgument));
}

}  // namespace
}  // namespace cairn
