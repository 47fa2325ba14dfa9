#include "fuse_client/interrupted_requests.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <csignal>
#include <string>

#include "fuse_client/kernel_messages.h"
#include "tests/common/require.h"

namespace cairn::fuse {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// A socket stands for /dev/fuse.
class InterruptedRequestsTest : public ::testing::Test {
 protected:
  InterruptedRequestsTest() {
    std::array<int, 2> ends{};
    CAIRN_CHECK(::socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends.data()) == 0);
    kernel_ = Descriptor(ends[0]);
    mount_ = Descriptor(ends[1]);
  }

  template <typename Body>
  std::string Receive(uint64_t id, uint32_t opcode, const Body& body, size_t data_bytes = 0) {
    fuse_in_header header{};
    header.len = static_cast<uint32_t>(sizeof(header) + sizeof(body) + data_bytes);
    header.opcode = opcode;
    header.unique = id;
    std::string message(reinterpret_cast<const char*>(&header), sizeof(header));
    message.append(reinterpret_cast<const char*>(&body), sizeof(body)).append(data_bytes, 'x');
    EXPECT_EQ(::write(kernel_.get(), message.data(), message.size()), message.size());
    std::string buffer(1 << 16, '\0');
    buffer.resize(static_cast<size_t>(slots_.Read(mount_.get(), buffer.data(), buffer.size())));
    EXPECT_EQ(buffer, message);
    return message;
  }

  CrashedMount Crash(uint64_t answered = 0, int signal = SIGSEGV) {
    v1::CrashState state;
    EXPECT_EQ(RecordStore::Load(records_->descriptor(), state), OkStatus());
    return SortRequests(state, signal,
                        [answered](uint64_t request) { return request != answered; });
  }
  static std::vector<uint64_t> Repeated(const CrashedMount& crashed) {
    std::vector<uint64_t> ids;
    for (const InheritedRequest& each : crashed.repeated)
      ids.push_back(HeaderOf(each.message).unique);
    return ids;
  }

  const std::unique_ptr<RecordStore> records_ = ValueOf(RecordStore::Create());
  RequestSlots slots_{records_.get()};
  Descriptor kernel_;
  Descriptor mount_;
};

TEST_F(InterruptedRequestsTest, ReadsAreRepeatedUnlessTheyWereAnswered) {
  for (const uint64_t id : {2U, 4U, 6U}) Receive(id, FUSE_READ, fuse_read_in{});
  Receive(8, FUSE_FORGET, fuse_forget_in{});
  slots_.OnAnswered(2);
  const CrashedMount crashed = Crash(/*answered=*/4);
  EXPECT_THAT(Repeated(crashed), ElementsAre(6));
  EXPECT_THAT(crashed.failed, IsEmpty());
  EXPECT_FALSE(crashed.work.has_changes());
}

TEST_F(InterruptedRequestsTest, AWriteFailsAndCountsEvenIfItsCallerWasKilled) {
  fuse_write_in write{};
  write.fh = 7;
  Receive(2, FUSE_WRITE, write, 20'000);
  EXPECT_THAT(Crash().failed, ElementsAre(2));
  const CrashedMount crashed = Crash(/*answered=*/2);
  EXPECT_TRUE(crashed.work.has_changes());
  EXPECT_THAT(crashed.work.written_handles(), ElementsAre(7));
}

TEST_F(InterruptedRequestsTest, AnAnsweredWriteIsLeftToTheRecordOfItsFile) {
  v1::RecordedDescriptor descriptor;
  descriptor.set_handle(7);
  descriptor.mutable_saved()->set_inode(5);
  records_->Put(v1::CrashState::kDescriptorsFieldNumber, 7, descriptor);
  v1::RecordedWrites writes;
  writes.set_inode(5);
  writes.add_users(0);
  records_->Put(v1::CrashState::kWritesFieldNumber, 5, writes);
  fuse_write_in write{};
  write.fh = 7;
  Receive(2, FUSE_WRITE, write, 100);
  EXPECT_THAT(Crash(/*answered=*/2).work.written_handles(), IsEmpty());
  EXPECT_THAT(Crash().work.written_handles(), ElementsAre(7));

  writes.set_state(v1::RecordedWrites::UNCOMMITTED);
  records_->Put(v1::CrashState::kWritesFieldNumber, 5, writes);
  EXPECT_THAT(Crash(/*answered=*/2).work.written_handles(), ElementsAre(7));
}

TEST_F(InterruptedRequestsTest, AnOpenIsAChangeOnlyIfItTruncates) {
  v1::RecordedDescriptor undelivered;
  undelivered.set_request(2);
  records_->Put(v1::CrashState::kDescriptorsFieldNumber, 1, undelivered);
  Receive(2, FUSE_OPEN, fuse_open_in{O_RDWR, 0});
  Receive(4, FUSE_OPEN, fuse_open_in{O_RDWR | O_TRUNC, 0});
  const CrashedMount crashed = Crash();
  EXPECT_THAT(Repeated(crashed), ElementsAre(2));
  EXPECT_THAT(crashed.failed, ElementsAre(4));
  EXPECT_THAT(crashed.state.descriptors(), IsEmpty());
}

TEST_F(InterruptedRequestsTest, OnlyACommandThatWaitsIsRepeated) {
  fuse_ioctl_in call{};
  call.cmd = kCallRequest;
  slots_.KeepWhole(2, Receive(2, FUSE_IOCTL, call, sizeof(MountCall)));
  Receive(4, FUSE_IOCTL, call, sizeof(MountCall));
  const CrashedMount crashed = Crash();
  EXPECT_THAT(Repeated(crashed), ElementsAre(2));
  EXPECT_THAT(crashed.failed_calls, ElementsAre(4));
}

TEST_F(InterruptedRequestsTest, ARequestFailsInItsSecondCrashUnlessItWaitsForALock) {
  Receive(2, FUSE_GETATTR, fuse_getattr_in{});
  Receive(4, FUSE_SETLKW, fuse_lk_in{});
  for (const InheritedRequest& request : Crash().repeated) {
    slots_.OnAnswered(HeaderOf(request.message).unique);
    slots_.Add(request);
  }
  EXPECT_THAT(Crash(/*answered=*/0, SIGKILL).failed, IsEmpty());
  const CrashedMount crashed = Crash();
  EXPECT_THAT(crashed.failed, ElementsAre(2));
  EXPECT_THAT(Repeated(crashed), ElementsAre(4));
}

TEST_F(InterruptedRequestsTest, AHandleIsNotReleasedTwice) {
  Receive(2, FUSE_RELEASE, fuse_release_in{7, 0, 0, 0});
  EXPECT_THAT(Repeated(Crash()), IsEmpty());
}

}  // namespace
}  // namespace cairn::fuse
