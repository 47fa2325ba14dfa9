// What becomes of timers, jobs, tags and tokens when a backup is restored.
#include "metaserver/leader/transactions/coordination.h"

#include "namespace/rows/schema.h"
#include "tests/metaserver/machine/transactions/transaction_test.h"

namespace cairn::testing {
namespace {

class RestoredTest : public TransactionTest {
 protected:
  std::vector<v1::SnapshotRecord> SaveSnapshot() {
    std::vector<v1::SnapshotRecord> records(3);
    *records[0].mutable_header()->mutable_state() = LoadState(*group_->View()).value();
    const auto add = [&](std::string_view key, std::string_view value) {
      if (!FindRowKind(key)->is_in_backup) return true;
      v1::SnapshotBlock::Row& row = *records[1].mutable_block()->add_rows();
      row.set_key(std::string(key));
      row.set_value(std::string(value));
      return true;
    };
    CAIRN_CHECK(group_->View()->Scan("", "", add).ok());
    records[2].set_end(static_cast<uint64_t>(records[1].block().rows_size()));
    return records;
  }

  // The new leader has looked for timers before it gets the rows.
  void RestoreIntoNewGroup() {
    const std::vector<v1::SnapshotRecord> records = SaveSnapshot();
    group_ = std::make_unique<MemoryGroup>(MemoryGroup::kUnfounded);
    group_->clock().Advance(1h);
    RunFor(1s);
    v1::Command command;
    for (size_t i = 0; i < records.size(); ++i) {
      v1::LoadSnapshotRequest& load = *command.mutable_restore()->mutable_load()->mutable_request();
      load.set_cluster_id("restored");
      load.set_position(i);
      *load.mutable_record() = records[i];
      Commit(command);
    }
    const size_t loaded = CountEntries();
    RunFor(40s);
    EXPECT_EQ(CountEntries(), loaded);
    command.mutable_restore()->mutable_begin_confirm();
    Commit(command);
    command.mutable_restore()->mutable_finish();
    Commit(command);
    group_->Tend();
    session_ = OpenSession("after");
  }
};

TEST_F(RestoredTest, RuleT4TimesToLiveRunOnAfterAGraceAndEphemeralFilesGo) {
  Run({Put("timed", "", 5), Ephemeral("registered"), Mkdir("t"), Do(v1::Step::FREEZE, "t", 1)});
  RestoreIntoNewGroup();
  RunFor(29s);
  EXPECT_TRUE(Exists("timed"));
  EXPECT_FALSE(Exists("registered"));
  RunFor(1s);
  EXPECT_FALSE(Exists("timed"));
  EXPECT_EQ(Try({Put("t/f")}), Code::kPermission);
}

TEST_F(RestoredTest, RuleT5AJobThatWasTakenComesAgainAndOneThatWasBeingWrittenDoesNot) {
  Run({Mkdir("q"), Do(v1::Step::MAKE_QUEUE, "q"), Put("q/taken"), Do(v1::Step::TAKE, "q")});
  Create("q", "half", session_);
  RestoreIntoNewGroup();
  RunFor(35s);
  EXPECT_TRUE(Exists("q/.dead/half"));
  EXPECT_EQ(Run({Do(v1::Step::TAKE, "q")}).attempts(), 2u);
}

TEST_F(RestoredTest, RuleT6TokensAndSequentialNamesGoOnRisingAndNoOldTagHolds) {
  for (int i = 0; i < 20; ++i) Run({Put("f")});
  const std::string tag = Run({Get("f")}).tag();
  v1::Step step = Sequential("n");
  step.set_is_ephemeral(true);
  const v1::StepResult before = Run({step});
  RestoreIntoNewGroup();
  const v1::StepResult after = Run({step});
  EXPECT_GT(after.token(), before.token());
  EXPECT_GT(after.name(), before.name());
  EXPECT_FALSE(Holds(IfTag("f", tag)));
}

}  // namespace
}  // namespace cairn::testing
