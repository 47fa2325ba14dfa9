// The way of a job through its queue, and the workers that wait for one.
#include "metaserver/machine/queues/jobs.h"

#include "tests/metaserver/machine/transactions/transaction_test.h"

namespace cairn::testing {
namespace {

// Counts the rows that are read through it.
class CountingView final : public ReadView {
 public:
  explicit CountingView(const ReadView& rows) : rows_(rows) {}
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    ++reads;
    return rows_.Get(key);
  }
  Status Scan(std::string_view prefix, std::string_view from,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    return rows_.Scan(prefix, from, [&](std::string_view key, std::string_view value) {
      ++reads;
      return visit(key, value);
    });
  }
  mutable int reads = 0;

 private:
  const ReadView& rows_;
};

class JobsTest : public TransactionTest {
 protected:
  JobsTest() {
    RunFor(1s);
    Run({Mkdir("q"), Do(v1::Step::MAKE_QUEUE, "q")});
  }

  v1::StepResult Take(uint32_t seconds = 0) { return Run({Do(v1::Step::TAKE, "q", seconds)}); }
  bool Acknowledge(const v1::StepResult& job) {
    const std::string path = "q/" + job.name();
    return Holds(IfLocked(path, job.token()), {Remove(path), Release(job.inode())});
  }
  CallPtr Await(uint32_t wait_ms) {
    v1::GetQueueRequest request;
    request.set_path("/q");
    request.set_wait_ms(wait_ms);
    return Send(v1::FILES_GET_QUEUE, request);
  }
  v1::QueueStatus Queue() { return Await(0)->Answer<v1::QueueStatus>().value(); }
  int CountReadsOfTake() {
    v1::Command command;
    *command.mutable_transact()->mutable_request() = RequestOf({Do(v1::Step::TAKE, "q")});
    const std::unique_ptr<ReadView> view = group_->View();
    const CountingView counted(*view);
    MetadataTransaction txn = MetadataTransaction::Begin(counted).value();
    Footprint footprint;
    EXPECT_NE(RunTransaction(command, txn, footprint).value().transacted().results(0).inode(), 0u);
    return counted.reads;
  }
};

TEST_F(JobsTest, OnlyAnEmptyDirectoryOfTheCallerBecomesAQueue) {
  Run({Mkdir("full"), Put("full/f")});
  EXPECT_EQ(Try({Do(v1::Step::MAKE_QUEUE, "full")}), Code::kNotEmpty);
  EXPECT_EQ(Try({Do(v1::Step::TAKE, "full")}), Code::kInvalidArgument);
  v1::Step none = Do(v1::Step::MAKE_QUEUE, "q");
  none.mutable_queue()->set_attempts(0);
  EXPECT_EQ(Try({none}), Code::kInvalidArgument);
  uid_ = 1000;
  EXPECT_EQ(Try({Do(v1::Step::MAKE_QUEUE, "q")}), Code::kPermission);
  EXPECT_EQ(Try({Do(v1::Step::TAKE, "q")}), Code::kAccessDenied);
  uid_ = 0;
  Run({Remove("q")});
  EXPECT_EQ(LoadState(*group_->View())->books().queue_count(), 0u);
}

TEST_F(JobsTest, JobsComeInTheOrderOfTheirArrivalAndOtherNamesAreNone) {
  Run({Put("q/z", "first"), Put("q/.hidden"), Mkdir("q/d"), Put("q/gone"), Put("m")});
  RunFor(2s);
  Run({From(v1::Step::RENAME, "m", "q/a"), Remove("q/gone")});
  EXPECT_EQ(Queue().ready(), 2u);
  EXPECT_EQ(Queue().ignored(), 1u);
  EXPECT_EQ(Queue().oldest_seconds(), 2);
  const v1::StepResult first = Take();
  EXPECT_EQ(first.name() + first.data(), "zfirst");
  EXPECT_EQ(first.seconds(), 3600u);
  EXPECT_EQ(Take().name(), "a");
  EXPECT_EQ(Take().inode(), 0u);
  EXPECT_TRUE(Acknowledge(first));
  EXPECT_EQ(Queue().taken(), 1u);
}

TEST_F(JobsTest, ATakeSeesWhatEarlierStepsDidToTheQueue) {
  Run({Put("q/a"), Put("q/b"), Mkdir("out")});
  const auto taken = Transact(RequestOf({Remove("q/a"), Do(v1::Step::TAKE, "q"), Put("out/a")}));
  EXPECT_EQ(taken.value().results(1).name(), "b");
}

TEST_F(JobsTest, RuleT5AJobThatFailsWaitsLongerEachTimeAndDiesAfterFiveAttempts) {
  Run({Put("q/a")});
  for (uint32_t attempt = 1; attempt < 5; ++attempt) {
    const v1::StepResult job = Take();
    ASSERT_EQ(job.attempts(), attempt);
    Run({Release(job.inode())});
    RunFor(500ms * (1 << attempt) - 500ms);
    EXPECT_EQ(Queue().delayed(), 1u);
    RunFor(500ms);
  }
  Run({Release(Take().inode())});
  RunFor(1s);
  EXPECT_TRUE(Exists("q/.dead/a"));
  EXPECT_EQ(Queue().dead(), 1u);
  Run({From(v1::Step::RENAME, "q/.dead/a", "q/a")});
  EXPECT_EQ(Take().attempts(), 1u);
}

TEST_F(JobsTest, ADelayOfMoreThanAnHourIsKept) {
  v1::Step slow = Do(v1::Step::MAKE_QUEUE, "q");
  slow.mutable_queue()->set_delay_ms(7'200'000);
  Run({slow, Put("q/a")});
  const uint64_t inode = Take().inode();
  Run({Release(inode)});
  const v1::JobRecord job = FindJob(*group_->View(), InodeId(inode)).value_or(v1::JobRecord());
  EXPECT_EQ(job.due_ms() - job.since_ms(), 7'200'000u);
}

TEST_F(JobsTest, RuleT6AWorkerThatHangsLosesItsJobUnlessItExtends) {
  Run({Put("q/a")});
  const v1::StepResult hung = Take(2);
  Run({Do(v1::Step::EXTEND, "q/a", 5)});
  RunFor(4s);
  EXPECT_EQ(Queue().taken(), 1u);
  RunFor(2s);
  owner_ = 2;
  const v1::StepResult next = Take();
  EXPECT_GT(next.token(), hung.token());
  owner_ = 1;
  EXPECT_EQ(Try({Do(v1::Step::EXTEND, "q/a")}), Code::kNoLocks);
  EXPECT_FALSE(Acknowledge(hung));
  Evict(std::exchange(session_, OpenSession("next")));
  RunFor(3s);
  EXPECT_EQ(Take().attempts(), 3u);
}

TEST_F(JobsTest, RuleT5AJobIsNotReadyWhileItIsWrittenOrLocked) {
  const uint64_t inode = Create("q", "a", session_);
  EXPECT_EQ(Take().inode(), 0u);
  ASSERT_EQ(CommitWrite(inode, session_, /*last=*/true, /*keeps_open=*/true), Code::kOk);
  RunFor(40s);
  EXPECT_EQ(Queue().writing(), 1u);
  ASSERT_EQ(BeginWriting(inode, session_), Code::kOk);
  ASSERT_EQ(CommitWrite(inode, session_, /*last=*/true), Code::kOk);
  ASSERT_TRUE(Flock("q/a", v1::LOCK_SHARED));
  EXPECT_EQ(Take().inode(), 0u);
  ASSERT_TRUE(Flock("q/a", v1::LOCK_NONE));
  EXPECT_EQ(Take().inode(), inode);
}

TEST_F(JobsTest, RuleT5AJobThatIsWrittenWhileItIsTakenComesAgain) {
  Run({Put("q/a")});
  const v1::StepResult old = Take();
  ASSERT_EQ(BeginWriting(old.inode(), session_), Code::kOk);
  EXPECT_EQ(Try({Do(v1::Step::EXTEND, "q/a")}), Code::kNoLocks);
  ASSERT_FALSE(Acknowledge(old));
  RunFor(3s);
  EXPECT_EQ(Queue().writing(), 1u);
  ASSERT_EQ(CommitWrite(old.inode(), session_, /*last=*/true), Code::kOk);
  const v1::StepResult again = Take();
  EXPECT_EQ(again.inode(), old.inode());
  EXPECT_TRUE(Acknowledge(again));
}

TEST_F(JobsTest, RuleT5AJobWhoseWriterDiesIsADeadLetterAndReplacesNoOther) {
  for (const bool has_intent : {true, false}) {
    const uint64_t writer = OpenSession("writer");
    const uint64_t inode = Create("q", "a", writer);
    ASSERT_EQ(CommitWrite(inode, writer, !has_intent, /*keeps_open=*/true), Code::kOk);
    Evict(writer);
    RunFor(31s);
    EXPECT_EQ(InodeAt(has_intent ? "q/.dead/a" : fmt::format("q/.dead/a.{}", inode)), inode);
  }
}

TEST_F(JobsTest, RuleT5AJobThatItsWriterPutsThereIsReadyBeforeItsCloseAndOutlivesIt) {
  const uint64_t worker = std::exchange(session_, OpenSession("producer"));
  const uint64_t whole = Create("q", ".whole", session_);
  const uint64_t again = Create("q", ".again", session_);
  Create("q", ".foreign", worker);
  Run({From(v1::Step::PUT, "q/.whole", "q/whole"), From(v1::Step::PUT, "q/.again", "q/again"),
       From(v1::Step::PUT, "q/.foreign", "q/foreign")});
  EXPECT_EQ(Queue().ready(), 2u);
  ASSERT_EQ(BeginWriting(again, session_), Code::kOk);
  EXPECT_EQ(Queue().writing(), 2u);
  Evict(std::exchange(session_, worker));
  RunFor(1s);
  EXPECT_TRUE(Exists("q/.dead/again"));
  EXPECT_EQ(Take().inode(), whole);
}

TEST_F(JobsTest, IdleWorkersCauseNoEntryAndOneJobWakesOne) {
  const size_t before = CountEntries();
  const std::vector<CallPtr> idle = {Await(20'000), Await(20'000), Await(20'000)};
  RunFor(10s);
  EXPECT_EQ(CountEntries(), before);
  Run({Put("q/a")});
  EXPECT_EQ(std::ranges::count_if(idle, &RecordedCall::answered), 1);
  RunFor(1s);  // The one that was woken has died.
  EXPECT_EQ(std::ranges::count_if(idle, &RecordedCall::answered), 3);
  Take();
  const CallPtr patient = Await(2000);
  RunFor(3s);
  EXPECT_EQ(patient->Answer<v1::QueueStatus>().value().ready(), 0u);
}

TEST_F(JobsTest, ATakeReadsNoMoreRowsBehindALongBacklog) {
  Run({Sequential("q/")});
  const int alone = CountReadsOfTake();
  for (int i = 0; i < 4; ++i) Run(Steps(128, Sequential("q/")));
  Run(Steps(100, Do(v1::Step::TAKE, "q")));
  EXPECT_EQ(CountReadsOfTake(), alone);
}

}  // namespace
}  // namespace cairn::testing
