#include "namespace/rows/schema.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "common/hash.h"
#include "metaserver/machine/rows/layer_rows.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "metaserver/machine/trash/deletion_gaps.h"

namespace cairn::testing {

namespace {

TEST(SchemaTest, KeysAreThoseOfTheFormatPage) {
  EXPECT_EQ(schema::StateKey(), "s");
  EXPECT_EQ(schema::InodeKey(InodeId(0x0102)), std::string("i\0\0\0\0\0\0\x01\x02", 9));
  EXPECT_EQ(schema::GroupKey(PgId(0x0a0b)), std::string("g\0\0\x0a\x0b", 5));
  EXPECT_EQ(schema::ReplyKey(SessionId(1), 2),
            std::string("R\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02", 17));
  EXPECT_EQ(schema::ClientKey("m"), "cm");
  EXPECT_EQ(schema::DiskKey("d"), "ud");
}

TEST(SchemaTest, NumbersSortAsBytesDo) {
  EXPECT_LT(schema::InodeKey(InodeId(255)), schema::InodeKey(InodeId(256)));
  EXPECT_LT(schema::InodeKey(InodeId(1)), schema::InodeKey(InodeId(UINT64_MAX)));
  EXPECT_EQ(schema::KeyNumber(schema::NumberValue(0x123456789abcdef0u)), 0x123456789abcdef0u);
}

TEST(SchemaTest, AnEntryIsFoundByItsCookie) {
  const std::string key = schema::DentryKey(InodeId(7), "name");
  EXPECT_EQ(schema::DentryCookie(key), NameHash("name"));
  EXPECT_TRUE(key.starts_with(schema::DentryPrefix(InodeId(7))));
  EXPECT_TRUE(key.starts_with(schema::DentryFrom(InodeId(7), NameHash("name"))));
  EXPECT_LT(key, schema::DentryFrom(InodeId(7), NameHash("name") + 1));
}

TEST(SchemaTest, EachFieldHasTheWidthOfItsType) {
  const std::string one = schema::NumberValue(1);
  const std::string two = schema::NumberValue(2);
  EXPECT_EQ(schema::TrashQueueKey(true, 1, 2), "V\1" + one + two);
  EXPECT_EQ(schema::TimerKey(2, 1, InodeId(2)), "T" + two.substr(4) + one + two);
  EXPECT_EQ(SavedRowKey("key", 2), std::string("hkey\0", 5) + two);
  EXPECT_EQ(schema::LockOwnerPrefix(SessionId(1), 2), "L" + one + two);
}

// Each value type in the table exists.
namespace value_types {
using namespace v1;
using schema::RowKey;
using Number = uint64_t;
struct Empty {};
#define CAIRN_CHECK_VALUE(letter, name, backup, mount, value, fields) \
  static_assert(std::is_object_v<value>);
CAIRN_ROW_KINDS(CAIRN_CHECK_VALUE)
#undef CAIRN_CHECK_VALUE
}  // namespace value_types

constexpr InodeId kRowOwner{7};

std::vector<std::string> KeysOfAnInode() {
  return {schema::InodeKey(kRowOwner),      schema::DentryKey(kRowOwner, "n"),
          schema::OrphanKey(kRowOwner),     schema::TrimKey(kRowOwner),
          schema::XattrKey(kRowOwner, "n"), schema::ExtendKey(kRowOwner),
          schema::LockKey(kRowOwner)};
}

std::vector<std::string> KeysOfNoInode() {
  const SessionId session(7);
  const std::string saved = SavedRowKey(schema::InodeKey(kRowOwner), 1);
  return {schema::StateKey(),
          schema::SessionKey(session),
          schema::ReplyKey(session, 1),
          schema::LockOwnerKey(session, 1, kRowOwner),
          schema::DelegationKey(session, kRowOwner),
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
          schema::TreeSumsKey(kRootInode, kRowOwner),
          schema::OwnerSumsKey(schema::GroupOwner(1)),
          schema::NameKey(kRowOwner, kRootInode, "name"),
          schema::FeedKey(1),
          schema::QuotaKey(QuotaId::OfUser(1)),
          schema::AllowanceKey(session, QuotaId::OfUser(1)),
          schema::HeldKey(QuotaId::OfUser(1)),
          schema::LifeKey(kRowOwner),
          schema::TimerKey(1, 1, kRowOwner),
          schema::QueueKey(kRowOwner),
          schema::JobKey(kRowOwner),
          schema::ReadyJobKey(kRowOwner, 1),
          schema::FreezeKey(kRowOwner),
          schema::LayerKey(kRowOwner),
          LayerUserKey(kRowOwner, {LayerUser::Kind::kFile, kRowOwner}),
          schema::LayerMarkKey(kRowOwner),
          schema::MoveTimerKey(1, true, kRowOwner),
          schema::SnapshotKey(kRowOwner, 1),
          schema::SnapshotSlotKey(1),
          schema::UnsettledSnapshotKey(kRowOwner, 1),
          schema::ScheduleKey(kRowOwner),
          schema::MirrorKey(kRowOwner, "name"),
          saved,
          schema::SavedRowListPrefix(kRowOwner, 1) + saved,
          TreeJobKey(1),
          schema::UnfilledDirectoryKey(1, 1),
          schema::LinkedCopyKey(1, kRowOwner),
          schema::TrashedNameKey(kRowOwner, "name"),
          schema::TrashQueueKey(/*is_large=*/true, 1, 1),
          schema::TrashedInodeKey(kRowOwner),
          TrashedDeletionKey({}),
          schema::TrashedDirectoryKey(kRowOwner),
          schema::LinkedIncompleteKey(kRowOwner)};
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
  for (const std::string& key : KeysOfAnInode())
    EXPECT_EQ(OwnerOfRow(key), kRowOwner) << key.front();
  for (const std::string& key : KeysOfNoInode()) EXPECT_EQ(OwnerOfRow(key), InodeId());
}

TEST(RowKindsTest, AnUnknownOrShortKeyIsNotWhole) {
  EXPECT_EQ(FindRowKind("?"), nullptr);
  EXPECT_FALSE(IsWholeKey(""));
  EXPECT_FALSE(IsWholeKey("g1"));
  EXPECT_FALSE(IsWholeKey(schema::DentryFrom(kRowOwner, 1)));
  EXPECT_FALSE(IsWholeKey(schema::InodeKey(kRowOwner) + "more"));
}

}  // namespace

}  // namespace cairn::testing
