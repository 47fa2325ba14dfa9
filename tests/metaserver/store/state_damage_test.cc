// Each kind of damage meets each file of the state. What opens must be a state that once was,
// because the Raft log can go on only from such a one.
#include <gtest/gtest.h>

#include <filesystem>
#include <map>

#include "common/logging.h"
#include "metaserver/store/found_damage.h"
#include "metaserver/store/state_home.h"
#include "tests/common/file_damage.h"
#include "tests/common/require.h"
#include "tests/metaserver/test_stores.h"

namespace cairn::testing {
namespace {

class StateDamageTest : public ::testing::Test {
 protected:
  static constexpr int kBatchesPerStart = 10;

  // The state is in "state-1", and has two tables and a log.
  StateDamageTest() {
    spdlog::set_level(spdlog::level::off);
    const auto home = MakeLevelDbHome(place_.path(), PosixFiles(), false);
    ValueOf(home->Open())->Discard();
    Work(*ValueOf(home->BeginAnother()));
    RequireOk(home->Switch());
    Work(*ValueOf(Open(false)));
    older_ = Image();
    Work(*ValueOf(Open(false)));
    sound_ = Image();
  }
  ~StateDamageTest() override { spdlog::set_level(spdlog::level::info); }

  Result<std::unique_ptr<KvStore>> Open(bool unclean_boot) {
    found_.lost_records = found_.unreadable_rows = false;
    const auto open = [this](const std::string& path, bool unclean) {
      return OpenWatchedLevelDbStore(path, unclean, &found_);
    };
    return MakeLevelDbHome(place_.path(), PosixFiles(), unclean_boot, open)->Open();
  }
  void Work(KvStore& store) {
    for (int batch = 0; batch < kBatchesPerStart; ++batch) {
      const std::string number = std::to_string(states_.size());
      RequireOk(store.Write({{"applied", number}, {"row" + number, std::string(200, 'v')}}, false));
      states_.push_back(RowsOf(store));
    }
  }
  FileImage Image() {
    FileImage image;
    RequireOk(AddToImage(PosixFiles(), place_.path() + "/state-1", image));
    const std::string name = place_.path() + "/state-current";
    if (PosixFiles().Exists(name)) image[name] = ValueOf(LoadFile(PosixFiles(), name));
    return image;
  }
  void Restore() {
    std::filesystem::remove_all(place_.path() + "/state-1");
    RequireOk(PosixFiles().MakeDirectory(place_.path() + "/state-1"));
    for (const auto& [path, bytes] : sound_) RequireOk(OverwriteFile(PosixFiles(), path, bytes));
  }
  // The contents that a file of the same kind had one start earlier.
  std::string OlderVersionOf(const std::string& path) const {
    const auto kind = [](std::string name) {
      std::erase_if(name, [](char letter) { return letter >= '0' && letter <= '9'; });
      return name;
    };
    if (path.ends_with("state-current")) return "0\n";
    for (const auto& [older, bytes] : older_) {
      if (kind(older) == kind(path)) return bytes;
    }
    throw std::runtime_error("no older version of " + path);
  }
  std::string OutcomeOfStart(bool unclean_boot) {
    const FileImage before = Image();
    const Result<std::unique_ptr<KvStore>> store = Open(unclean_boot);
    if (!store.has_value()) {
      const FileImage after = Image();
      for (const auto& [path, bytes] : before) {
        if (path.ends_with(".ldb") && !after.contains(path)) return "lost a table";
      }
      return "refused";
    }
    AllRows rows;
    const Status read = (*store)->View()->Scan("", "", [&](auto key, auto value) {
      rows.emplace(key, value);
      return true;
    });
    if (!read.ok()) return "read fails";
    if (rows == states_.back()) return "whole";
    if (rows.empty()) return "taken for empty";
    return std::find(states_.begin(), states_.end(), rows) != states_.end() ? "earlier" : "wrong";
  }

  TemporaryDirectory place_;
  FoundDamage found_;
  std::vector<AllRows> states_;
  FileImage older_;
  FileImage sound_;
};

TEST_F(StateDamageTest, RuleM2ADamagedStateIsAnEarlierOneOrAnError) {
  std::map<std::string, int> counts;
  for (const auto& [path, bytes] : sound_) {
    for (size_t harm = 0; harm < 2 * (kFileDamages.size() + 1); ++harm) {
      Restore();
      const bool is_older = harm / 2 == kFileDamages.size();
      RequireOk(is_older ? OverwriteFile(PosixFiles(), path, OlderVersionOf(path))
                         : DamageFile(PosixFiles(), path, kFileDamages.at(harm / 2)));
      const std::string outcome = OutcomeOfStart(/*unclean_boot=*/harm % 2 == 0);
      EXPECT_THAT(outcome, ::testing::AnyOf("whole", "earlier", "read fails", "refused"))
          << path << ": " << (is_older ? "older" : NameOf(kFileDamages.at(harm / 2)));
      EXPECT_EQ(found_.unreadable_rows, outcome == "read fails") << path;
      ++counts[outcome];
    }
  }
  for (const auto& [outcome, count] : counts) fmt::print("{}: {}\n", outcome, count);
  EXPECT_GT(counts["earlier"], 0);
  EXPECT_GT(counts["refused"], 0);
}

TEST_F(StateDamageTest, AWrongBitInTheLogIsFoundAndASoundStateShowsNoDamage) {
  EXPECT_EQ(OutcomeOfStart(/*unclean_boot=*/true), "whole");
  EXPECT_FALSE(found_.lost_records);
  Restore();
  for (auto [path, bytes] : sound_) {
    if (!path.ends_with(".log")) continue;
    bytes[bytes.size() / 2] ^= 1;
    RequireOk(OverwriteFile(PosixFiles(), path, bytes));
  }
  EXPECT_EQ(OutcomeOfStart(/*unclean_boot=*/true), "earlier");
  EXPECT_TRUE(found_.lost_records);
}

}  // namespace
}  // namespace cairn::testing
