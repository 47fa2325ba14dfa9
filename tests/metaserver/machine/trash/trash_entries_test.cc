#include "metaserver/machine/trash/trash_entries.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "metaserver/store/kv_store.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn::testing {
namespace {

class TrashEntriesTest : public ::testing::Test, private ReadView {
 protected:
  static constexpr InodeId kDirectory{5};

  // One command removes a name for each letter. A capital letter is removed by another user.
  void Remove(const std::string& letters) {
    view_ = store_->View();
    MetadataTransaction txn = MetadataTransaction::Begin(*this).value();
    kinds_read_.clear();
    TrashedDirectoryCache cache;
    for (const char letter : letters) {
      v1::TrashEntry entry;
      entry.set_remover(letter < 'a' ? static_cast<uint32_t>(letter) : 0);
      v1::QueuedTrash queued;
      queued.set_directory(kDirectory.value);
      queued.set_name(std::string(1, letter));
      AddTrashEntry(entry, queued, {}, cache, txn);
    }
    ASSERT_TRUE(store_->Write(txn.Finish().value(), /*sync=*/false).ok());
    view_ = store_->View();
    EXPECT_EQ(LoadState(*view_)->state_hash(), *HashOf(*view_));
  }
  int EntriesOf(const std::string& name) const {
    return FindTrashedName(*view_, kDirectory, name).entries_size();
  }
  v1::TrashedDirectory Directory() const {
    return FindTrashedDirectory(*view_, kDirectory).value_or(v1::TrashedDirectory());
  }

  mutable std::string kinds_read_;  // It has the first letter of each key that the store was asked.

 private:
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    kinds_read_ += key.front();
    return view_->Get(key);
  }
  Status Scan(std::string_view prefix, std::string_view from,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    return view_->Scan(prefix, from, visit);
  }

  std::unique_ptr<KvStore> store_ = MakeMemoryStore();
  std::unique_ptr<ReadView> view_;
};

TEST_F(TrashEntriesTest, TheFirstRemovalsInADirectoryLookForNoEntry) {
  Remove("aba");
  EXPECT_EQ(kinds_read_.find_first_of("rV"), std::string::npos) << kinds_read_;
  EXPECT_EQ(EntriesOf("a"), 2);
  Remove("bc");
  EXPECT_EQ(EntriesOf("b"), 2);
  EXPECT_EQ(EntriesOf("c"), 1);
  EXPECT_EQ(Directory().entries(), 5U);
}

TEST_F(TrashEntriesTest, ADirectoryKnowsTheBurstsOfItsFourLatestRemovers) {
  Remove("aBCbDE");
  std::string bursts;
  const v1::TrashedDirectory directory = Directory();
  for (const v1::TrashedDirectory::Burst& burst : directory.bursts()) {
    bursts += fmt::format("{}:{} ", burst.remover(), burst.names());
  }
  EXPECT_EQ(bursts, "67:1 0:2 68:1 69:1 ");
}

}  // namespace
}  // namespace cairn::testing
