// Grouping, choice and plan of a restore, mostly for the cases that need release 0.3.
#include "cli/trash/undo_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

namespace cairn {
namespace {

class UndoPlanTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kTop = 1000;
  static constexpr uint64_t kUnknown = 0;

  UndoPlanTest() {
    tree_.is_live_directory = true;
    tree_.stat_target = [this](const std::string& path) {
      struct stat found{};
      found.st_mode = path.empty() ? S_IFDIR : S_IFREG;
      return existing_.contains(path) ? std::optional(found) : std::nullopt;
    };
    tree_.acl_of_target = [](const std::string&) { return std::string(); };
    tree_.has_foreign_partner = [this](const v1::TrashItem& item) {
      return item.path().starts_with("db-") && existing_.contains("db");
    };
  }

  v1::TrashItem& Remove(const std::string& path, uint64_t deletion, uint64_t second) {
    v1::TrashItem& item = tree_.items.emplace_back();
    item.set_id(tree_.items.size());
    item.set_inode(item.id());
    item.set_directory(kTop);
    item.set_path(path);
    item.set_mode(S_IFREG);
    item.set_may_restore(true);
    item.set_removed_ms(second * 1000);
    item.mutable_deletion()->set_id(deletion << 32);
    return item;
  }
  void RemoveTop(uint64_t deletion, uint64_t second) {
    for (v1::TrashItem& item : tree_.items) item.set_is_in_removed_directory(true);
    v1::TrashItem& top = Remove("", deletion, second);
    top.set_inode(kTop);
    top.set_directory(kTop + 1);
    top.set_mode(S_IFDIR);
    tree_.is_live_directory = false;
    existing_.clear();
  }

  // Returns the restored paths, "-path" for skipped entries and "!path" for missing ones.
  std::string Undo() const {
    const UndoChoice choice = ChooseUndo(tree_, criteria_).value();
    if (choice.chosen.empty()) return fmt::format("{} candidates", choice.others.size());
    const Result<UndoPlan> plan = PlanUndo(tree_, criteria_, choice.chosen);
    if (!plan) return plan.error().message();
    std::string text;
    for (const UndoStep& step : plan->steps) {
      for (const v1::TrashItem* item : step.items) text += "/" + item->path();
      for (const uint64_t id : step.request.filter().skipped_entries()) {
        text += " -" + tree_.items[id - 1].path();
      }
    }
    for (const auto& [path, cause] : plan->missing) text += " !" + path;
    return text;
  }

  std::set<std::string> existing_{""};
  TrashTree tree_;
  UndoCriteria criteria_;
};

TEST_F(UndoPlanTest, AShortPauseSeparatesEntriesWithoutAProcess) {
  Remove("db-journal", kUnknown, 1);
  Remove("a", kUnknown, 10);
  Remove("b", kUnknown, 11);
  EXPECT_EQ(Undo(), "/a/b");
  Remove("c", kUnknown, 20);
  RemoveTop(kUnknown, 20);
  EXPECT_EQ(Undo(), "2 candidates");
  criteria_.deletions = {"d2", "d5"};
  EXPECT_EQ(Undo(), "//a/b/c");
}

TEST_F(UndoPlanTest, AJournalAmongEntriesWithoutAProcessNeverJoinsAnExistingDatabase) {
  existing_.insert("db");
  for (const char* name : {"a", "db-journal", "b"}) Remove(name, kUnknown, 1);
  EXPECT_EQ(Undo(), "1 candidates");
  criteria_.since_ms = 0;
  EXPECT_EQ(Undo(), "/a/b -db-journal !db-journal");
  tree_.supports_filters = false;
  EXPECT_THAT(Undo(), ::testing::HasSubstr("excluding db-journal needs cluster version 4"));
}

TEST_F(UndoPlanTest, AJournalThatWasDeletedWithItsDatabaseComesBack) {
  for (const char* name : {"db", "db-wal"}) Remove(name, 1, 1);
  EXPECT_EQ(Undo(), "/db/db-wal");
}

TEST_F(UndoPlanTest, AProgramsOwnFilesCountOnceItDeletesOthers) {
  for (const std::string name : {"early", "a", "own", "db-journal", "b"}) {
    v1::TrashItem& item = Remove(name, 1, 1);
    if (name.size() > 1) item.mutable_deletion()->set_kind(v1::Deletion::TEMPORARY);
  }
  EXPECT_EQ(Undo(), "/a/b/own -early -db-journal");
}

TEST_F(UndoPlanTest, ADirectoryThatWasEmptiedJustBeforeIsUnclear) {
  Remove("a", 1, 1);
  RemoveTop(2, 30);
  EXPECT_EQ(Undo(), "2 candidates");
}

TEST_F(UndoPlanTest, ADirectoryKnowsHowManyEntriesHaveVanished) {
  Remove("a", kUnknown, 1);
  RemoveTop(kUnknown, 1);
  tree_.items.back().set_names_inside(1);
  EXPECT_EQ(Undo(), "//a");
  tree_.items.back().set_names_inside(2);
  EXPECT_EQ(Undo(), "//a !");
}

TEST_F(UndoPlanTest, SinceUndoesACommandWholeAndNamesTheRestOfAnotherProgram) {
  Remove("a", 1, 1);
  Remove("b", 1, 3);
  criteria_.since_ms = 2000;
  EXPECT_EQ(Undo(), "/b");
  EXPECT_EQ(ChooseUndo(tree_, criteria_).value().others.size(), 1u);
  for (v1::TrashItem& item : tree_.items) item.mutable_deletion()->set_program("find");
  EXPECT_EQ(Undo(), "/a/b");
}

TEST_F(UndoPlanTest, AListOfDependenciesIsNoLockAndASwapFileIsNoCandidate) {
  for (const char* name : {"a~", ".a.swp"})
    Remove(name, 1, 1).mutable_deletion()->set_program("vim");
  Remove("Cargo.lock", 2, 2);
  EXPECT_EQ(Undo(), "/Cargo.lock");
}

}  // namespace
}  // namespace cairn
