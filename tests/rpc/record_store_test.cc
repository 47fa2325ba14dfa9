#include "rpc/record_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <random>
#include <string>
#include <thread>

#include "cairn/v1/crash_state.pb.h"
#include "tests/common/require.h"

namespace cairn {
namespace {

constexpr int kField = v1::CrashState::kLongRequestsFieldNumber;

class RecordStoreTest : public ::testing::Test {
 protected:
  std::vector<std::string> Load() {
    v1::CrashState state;
    EXPECT_EQ(RecordStore::Load(store_->descriptor(), state), OkStatus());
    return {state.long_requests().begin(), state.long_requests().end()};
  }
  ErrorCode LoadError() {
    v1::CrashState state;
    return RecordStore::Load(store_->descriptor(), state).code();
  }
  off_t Size() {
    struct stat file{};
    ::fstat(store_->descriptor(), &file);
    return file.st_size;
  }

  const std::unique_ptr<RecordStore> store_ = ValueOf(RecordStore::Create());
};

TEST_F(RecordStoreTest, KeepsTheLastValueOfEachRecord) {
  const std::string large(3 << 20, 'x');
  store_->Put(kField, 1, "old");
  store_->Put(kField, 2, large);
  store_->Put(kField, 3, "erased");
  store_->Put(kField, 1, "new");
  store_->Erase(kField, 3);
  EXPECT_EQ(Load(), (std::vector<std::string>{"new", large}));
}

TEST_F(RecordStoreTest, ReusesItsMemory) {
  const off_t before = Size();
  for (uint64_t id = 0; id < 100'000; ++id) {
    store_->Put(kField, id, std::string(id % 500, 'x'));
    store_->Erase(kField, id);
  }
  EXPECT_EQ(Size(), before);
}

TEST_F(RecordStoreTest, DetectsDamage) {
  store_->Put(kField, 1, "value");
  ASSERT_EQ(::pwrite(store_->descriptor(), "V", 1, 32), 1);
  EXPECT_EQ(LoadError(), ErrorCode::kCorruption);
}

TEST_F(RecordStoreTest, IsUnreadableOnceARecordDidNotFit) {
  rlimit before{};
  ::getrlimit(RLIMIT_FSIZE, &before);
  const rlimit small{1 << 20, before.rlim_max};
  ::setrlimit(RLIMIT_FSIZE, &small);
  store_->Put(kField, 1, std::string(2 << 20, 'x'));
  ::setrlimit(RLIMIT_FSIZE, &before);
  EXPECT_EQ(LoadError(), ErrorCode::kCorruption);
}

[[noreturn]] void ReplaceRecordsForEver(RecordStore& store) {
  for (uint64_t count = 1;; ++count) {
    store.Put(kField, 0, std::string(count % 3000, static_cast<char>(count % 3000)));
    store.Put(v1::CrashState::kRequestSlotsFieldNumber, count % 50'000, "grows");
  }
}

TEST(RecordStoreKillTest, ARecordThatIsBeingReplacedIsWholeAfterAKill) {
  std::mt19937 random(1);
  for (int round = 0; round < 30; ++round) {
    const std::unique_ptr<RecordStore> store = ValueOf(RecordStore::Create());
    store->Put(kField, 0, "");
    const pid_t writer = ::fork();
    if (writer == 0) ReplaceRecordsForEver(*store);
    std::this_thread::sleep_for(std::chrono::microseconds(random() % 5000));
    ::kill(writer, SIGKILL);
    ::waitpid(writer, nullptr, 0);
    v1::CrashState state;
    ASSERT_EQ(RecordStore::Load(store->descriptor(), state), OkStatus());
    ASSERT_EQ(state.long_requests_size(), 1);
    const std::string& value = state.long_requests(0);
    EXPECT_EQ(value, std::string(value.size(), static_cast<char>(value.size())));
  }
}

}  // namespace
}  // namespace cairn
