#include "common/synced_mark_file.h"

#include <gtest/gtest.h>

#include <random>

#include "tests/common/file_damage.h"
#include "tests/common/forgetful_files.h"
#include "tests/common/require.h"
#include "tests/common/status_matchers.h"

namespace cairn {
namespace {

class SyncedMarkFileTest : public ::testing::Test {
 protected:
  SyncedMark Stored() { return ValueOf(LoadSyncedMark(files_, "/db")); }

  ForgetfulFiles files_;
  SyncedMarkFile file_;
};

TEST_F(SyncedMarkFileTest, NothingIsStoredBeforeItIsOpened) {
  ASSERT_THAT(file_.NoteSynced({3, 100}), IsOk());
  ASSERT_THAT(file_.Store(), IsOk());
  EXPECT_FALSE(files_.Exists("/db/SYNCED"));
}

TEST_F(SyncedMarkFileTest, OnlyTheFirstMarkOfALogTakesAFlush) {
  ASSERT_THAT(file_.Open(files_, "/db"), IsOk());
  ASSERT_THAT(file_.NoteSynced({3, 100}), IsOk());
  const uint64_t flushes = files_.file_syncs();
  ASSERT_THAT(file_.NoteSynced({3, 200}), IsOk());
  EXPECT_EQ(Stored(), (SyncedMark{3, 100}));
  ASSERT_THAT(file_.Store(), IsOk());
  EXPECT_EQ(Stored(), (SyncedMark{3, 200}));
  EXPECT_EQ(files_.file_syncs(), flushes);
  ASSERT_THAT(file_.NoteSynced({5, 10}), IsOk());
  EXPECT_EQ(files_.file_syncs(), flushes + 1);
  std::mt19937_64 random(files_.file_syncs());
  files_.LosePower(random);
  EXPECT_EQ(Stored(), (SyncedMark{5, 10}));
}

TEST_F(SyncedMarkFileTest, ADamagedMarkSaysNothingAndIsReplaced) {
  for (const FileDamage damage : kFileDamages) {
    ASSERT_THAT(OverwriteFile(files_, "/db/SYNCED", EncodeSyncedMark({3, 100})), IsOk());
    ASSERT_THAT(DamageFile(files_, "/db/SYNCED", damage), IsOk());
    EXPECT_EQ(Stored(), SyncedMark()) << NameOf(damage);
    SyncedMarkFile again;
    ASSERT_THAT(again.Open(files_, "/db"), IsOk());
    ASSERT_THAT(again.NoteSynced({4, 7}), IsOk());
    EXPECT_EQ(Stored(), (SyncedMark{4, 7})) << NameOf(damage);
  }
}

}  // namespace
}  // namespace cairn
