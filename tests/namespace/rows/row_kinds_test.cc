#include "namespace/rows/row_kinds.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "metaserver/machine/rows/layer_rows.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "metaserver/machine/trash/deletion_gaps.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

constexpr InodeId kOwner{7};

std::vector<std::string> KeysOfAnInode() {
  return {schema::InodeKey(kOwner), schema::DentryKey(kOwner, "n"), schema::OrphanKey(kOwner),
          schema::TrimKey(kOwner),  schema::XattrKey(kOwner, "n"),  schema::ExtendKey(kOwner),
          schema::LockKey(kOwner)};
}

std::vector<std::string> KeysOfNoInode() {
  const SessionId session(7);
  const std::string saved = SavedRowKey(schema::InodeKey(kOwner), 1);
  return {schema::StateKey(),
          schema::SessionKey(session),
          schema::ReplyKey(session, 1),
          schema::LockOwnerKey(session, 1, kOwner),
          schema::DelegationKey(session, kOwner),
          schema::PoolKey(PoolId(1)),
          schema::GroupKey(PgId(1)),
          schema::ServerKey(ServerId(1)),
          schema::ClientKey("id"),
          schema::DiskKey("uuid"),
          schema::RepairKey(),
          schema::EventKey(1),
          schema::SettingsKey(),
          schema::ExportKey("name"),
          schema::FenceKey(1),
          schema::TokenKeysKey(),
          schema::TreeSumsKey(kRootInode, kOwner),
          schema::OwnerSumsKey(schema::GroupOwner(1)),
          schema::NameKey(kOwner, kRootInode, "name"),
          schema::FeedKey(1),
          schema::QuotaKey(QuotaId::OfUser(1)),
          schema::AllowanceKey(session, QuotaId::OfUser(1)),
          schema::HeldKey(QuotaId::OfUser(1)),
          schema::LifeKey(kOwner),
          schema::TimerKey(1, 1, kOwner),
          schema::QueueKey(kOwner),
          schema::JobKey(kOwner),
          schema::ReadyJobKey(kOwner, 1),
          schema::FreezeKey(kOwner),
          LayerKey(kOwner),
          LayerUserKey(kOwner, {LayerUser::Kind::kFile, kOwner}),
          LayerMarkKey(kOwner),
          SnapshotKey(kOwner, 1),
          SnapshotSlotKey(1),
          UnsettledSnapshotKey(kOwner, 1),
          ScheduleKey(kOwner),
          saved,
          SavedRowListPrefix(kOwner, 1) + saved,
          TreeJobKey(1),
          UnfilledDirectoryKey(1, 1),
          LinkedCopyKey(1, kOwner),
          TrashedNameKey(kOwner, "name"),
          TrashQueueKey(/*is_large=*/true, 1, 1),
          TrashedInodeKey(kOwner),
          TrashedDeletionKey({}),
          TrashedDirectoryKey(kOwner),
          schema::LinkedIncompleteKey(kOwner)};
}

TEST(RowKindsTest, TheTableAndTheKeysAgree) {
  std::set<const RowKind*> kinds;
  for (const std::vector<std::string>& keys : {KeysOfAnInode(), KeysOfNoInode()}) {
    for (const std::string& key : keys) {
      ASSERT_TRUE(IsWholeKey(key)) << key.front();
      kinds.insert(FindRowKind(key));
    }
  }
  EXPECT_EQ(kinds.size(), AllRowKinds().size());
  for (const std::string& key : KeysOfAnInode()) EXPECT_EQ(OwnerOfRow(key), kOwner) << key.front();
  for (const std::string& key : KeysOfNoInode()) EXPECT_EQ(OwnerOfRow(key), InodeId());
}

TEST(RowKindsTest, AnUnknownOrShortKeyIsNotWhole) {
  EXPECT_EQ(FindRowKind("?"), nullptr);
  EXPECT_FALSE(IsWholeKey(""));
  EXPECT_FALSE(IsWholeKey("g1"));
  EXPECT_FALSE(IsWholeKey(schema::DentryFrom(kOwner, 1)));
  EXPECT_FALSE(IsWholeKey(schema::InodeKey(kOwner) + "more"));
}

}  // namespace
}  // namespace cairn
