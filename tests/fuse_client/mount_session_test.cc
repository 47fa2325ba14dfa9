// Real mounts of a file system that is only played: they need root and /dev/fuse.
#include "fuse_client/mount_session.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <semaphore>
#include <thread>

#include "common/hash.h"
#include "tests/fuse_client/fake_file_system.h"

namespace cairn::fuse {
namespace {

using testing::HasSubstr;

class MountSessionTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(geteuid(), 0u) << "only root mounts without fusermount3";
    ASSERT_EQ(access("/dev/fuse", R_OK | W_OK), 0);
    // libfuse takes over only default actions, and a session leaves others behind.
    for (const int number : {SIGTERM, SIGINT, SIGHUP}) std::signal(number, SIG_DFL);
    std::filesystem::create_directories(mount_point_);
  }
  void TearDown() override {
    umount2(mount_point_.c_str(), MNT_DETACH);
    std::filesystem::remove(mount_point_);
  }

  // Serves until `use` has unmounted or ended the session; `use` runs once the mount answers.
  Status Serve(MountedFileSystem& files, const std::function<void()>& use) {
    std::thread user;
    const Status status = ServeMount(files, {"unix:/with,comma\\",
                                             mount_point_,
                                             {},
                                             [&] { user = std::thread(use); },
                                             root_,
                                             Squash()});
    if (user.joinable()) user.join();
    return status;
  }
  int Stat(const std::string& name) {
    struct stat attributes {};
    return stat((mount_point_ + "/" + name).c_str(), &attributes) == 0 ? 0 : errno;
  }

  InodeId root_ = kRootInode;
  const std::string mount_point_ = testing::TempDir() + "cairn_fuse_" + RandomHex(6);
};

// Tells who was asked for.
class OneFileSystem : public FakeFileSystem {
 public:
  Result<Entry> GetAttributes(InodeId inode) override {
    Result<Entry> entry = FakeFileSystem::GetAttributes(inode);
    entry->birth_time = {42, 8};
    return entry;
  }
  Result<Entry> Lookup(const Identity&, InodeId parent, std::string_view) override {
    looked_in = parent;
    return Absent();
  }
  std::atomic<InodeId> looked_in{InodeId()};
};

TEST_F(MountSessionTest, ADirectoryOfTheClusterCanBeTheRoot) {
  OneFileSystem files;
  root_ = InodeId(77);
  ASSERT_TRUE(Serve(files, [&] {
                EXPECT_EQ(Stat("name"), ENOENT);
                EXPECT_EQ(files.looked_in.load(), root_);
                struct stat root {};
                EXPECT_EQ(stat(mount_point_.c_str(), &root), 0);
                EXPECT_EQ(root.st_ino, root_.value);
                EXPECT_EQ(umount2(mount_point_.c_str(), 0), 0);
              }).ok());
}

TEST_F(MountSessionTest, StatxTellsTheTimeOfBirth) {
  OneFileSystem files;
  ASSERT_TRUE(Serve(files, [&] {
                struct statx answer {};
                EXPECT_EQ(statx(AT_FDCWD, mount_point_.c_str(), 0, STATX_BTIME, &answer), 0);
                EXPECT_NE(answer.stx_mask & STATX_BTIME, 0u);
                EXPECT_EQ(answer.stx_btime.tv_sec, 42);
                EXPECT_EQ(answer.stx_btime.tv_nsec, 8u);
                EXPECT_EQ(umount2(mount_point_.c_str(), 0), 0);
              }).ok());
}

class LeasedFileSystem : public FakeFileSystem {
 public:
  Result<Entry> GetAttributes(InodeId inode) override {
    ++asked;
    Result<Entry> entry = FakeFileSystem::GetAttributes(inode);
    entry->valid = std::chrono::hours(1);
    return entry;
  }
  void SetKernelCache(KernelCache* cache) override { kernel = cache; }
  std::atomic<int> asked{0};
  KernelCache* kernel = nullptr;
};

TEST_F(MountSessionTest, AttributesAreKeptUntilTheKernelIsToldToForgetThem) {
  LeasedFileSystem files;
  ASSERT_TRUE(Serve(files, [&] {
                EXPECT_EQ(Stat(""), 0);
                const int before = files.asked;
                EXPECT_EQ(Stat(""), 0);
                EXPECT_EQ(files.asked, before);
                files.kernel->ForgetAttributes(root_);
                EXPECT_EQ(Stat(""), 0);
                EXPECT_EQ(files.asked, before + 1);
                EXPECT_EQ(umount2(mount_point_.c_str(), 0), 0);
              }).ok());
}

TEST_F(MountSessionTest, TheKernelShowsTheSourceAsGiven) {
  FakeFileSystem files;
  std::string shown;
  ASSERT_TRUE(Serve(files, [&] {
                std::ifstream table("/proc/self/mountinfo");
                shown.assign(std::istreambuf_iterator<char>(table), {});
                umount2(mount_point_.c_str(), 0);
              }).ok());
  EXPECT_THAT(shown, HasSubstr(mount_point_));
  EXPECT_THAT(shown, HasSubstr(" - fuse.cairn unix:/with,comma\\134 "));
}

class SilentFileSystem : public FakeFileSystem {
 public:
  Result<Entry> GetAttributes(InodeId) override {
    return Fail(ErrorCode::kIoError, "nobody answers");
  }
};

TEST_F(MountSessionTest, AMountThatDoesNotAnswerEndsAndSaysSo) {
  SilentFileSystem files;
  const Status status = Serve(files, [] { FAIL() << "told that the mount answers"; });
  EXPECT_EQ(status.code(), ErrorCode::kUnavailable);
  EXPECT_THAT(status.message(), HasSubstr(mount_point_));
  EXPECT_EQ(Stat(""), 0) << "still mounted";
}

TEST_F(MountSessionTest, ASignalUnmounts) {
  FakeFileSystem files;
  const pthread_t server = pthread_self();
  struct stat above {};
  ASSERT_EQ(stat(mount_point_.c_str(), &above), 0);
  ASSERT_TRUE(Serve(files, [&] { pthread_kill(server, SIGTERM); }).ok());
  struct stat now {};
  ASSERT_EQ(stat(mount_point_.c_str(), &now), 0);
  EXPECT_EQ(now.st_dev, above.st_dev);
}

// Once nobody serves the mount any more, one thread reads a page of a file and another tells the
// kernel to forget the pages. It does that when the read is answered, which nobody will, and keeps
// the connection until then.
class DeadlockedFileSystem : public FakeFileSystem {
 public:
  explicit DeadlockedFileSystem(const std::string& mount_point) : mount_point_(mount_point) {}

  Result<Entry> GetAttributes(InodeId inode) override {
    return inode == kFile ? File() : FakeFileSystem::GetAttributes(inode);
  }
  Result<Entry> Lookup(const Identity&, InodeId, std::string_view) override { return File(); }
  Result<Opened> Open(const Identity&, InodeId, int) override { return Opened{*File(), nullptr}; }
  void SetKernelCache(KernelCache* kernel) override {
    if (kernel != nullptr) kernel_ = kernel;
  }
  FileLocks& locks() override { return locks_; }

  void OpenFile() { file_ = open((mount_point_ + "/file").c_str(), O_RDONLY); }
  void Deadlock() {
    EXPECT_GE(file_, 0);
    Wait(SYS_pread64, [this] {
      char byte = 0;
      EXPECT_EQ(pread(file_, &byte, 1, 0), -1);
    });
    Wait(SYS_writev, [this] { kernel_->ForgetPages(kFile); });
  }
  // False: the threads wait for ever.
  bool Ended() {
    const auto ends = [this](const auto&) {
      return ended_.try_acquire_for(std::chrono::seconds(10));
    };
    return std::all_of(threads_.begin(), threads_.end(), ends);
  }
  void Join() {
    for (std::thread& thread : threads_) thread.join();
    close(file_);
  }

 private:
  struct Locks : FakeLocks {
    explicit Locks(DeadlockedFileSystem& owner) : files(owner) {}
    void EndWaits() override { files.Deadlock(); }  // called when nobody serves
    DeadlockedFileSystem& files;
  };

  static Result<Entry> File() {
    Entry entry;
    entry.attributes.st_ino = kFile.value;
    entry.attributes.st_mode = S_IFREG | 0644;
    entry.attributes.st_nlink = 1;
    entry.attributes.st_size = 4096;
    entry.valid = std::chrono::hours(1);
    return entry;
  }
  // Returns when `run`, or a thread that works for it, waits in this system call.
  void Wait(long number, std::function<void()> run) {
    threads_.emplace_back([run = std::move(run), this] {
      run();
      ended_.release();
    });
    const Deadline deadline = Deadline::After(std::chrono::seconds(10));
    long waits_in = -1;
    while (waits_in != number && !deadline.Passed()) {
      std::this_thread::yield();  // nobody tells when a thread waits in the kernel
      for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
        if (waits_in != number) std::ifstream(task.path() / "syscall") >> waits_in;
      }
    }
    EXPECT_EQ(waits_in, number);
  }

  static constexpr InodeId kFile{2};
  const std::string mount_point_;
  Locks locks_{*this};
  KernelCache* kernel_ = nullptr;
  int file_ = -1;
  std::vector<std::thread> threads_;
  std::counting_semaphore<> ended_{0};
};

// In a process of its own, which ends as a mount's does: nobody tells it to close what was open.
TEST_F(MountSessionTest, AMountThatEndsAnswersWhoeverWaits) {
  const std::string beside = mount_point_ + ".beside";
  std::filesystem::create_directories(beside);
  const auto end_while_two_wait = [&] {
    const pthread_t server = pthread_self();
    DeadlockedFileSystem files(mount_point_);
    const Status status = Serve(files, [&] {
      files.OpenFile();
      EXPECT_EQ(mount(mount_point_.c_str(), beside.c_str(), nullptr, MS_BIND, nullptr), 0);
      pthread_kill(server, SIGTERM);
    });
    EXPECT_TRUE(status.ok()) << status.ToString();
    EXPECT_TRUE(files.Ended());
    umount2(beside.c_str(), MNT_FORCE | MNT_DETACH);  // lets them go if the session did not
    files.Join();
    _exit(HasFailure() ? 1 : 0);
  };
  EXPECT_EXIT(end_while_two_wait(), testing::ExitedWithCode(0), "");
  std::filesystem::remove(beside);
}

TEST_F(MountSessionTest, ASignalAfterTheUnmountIsPassedOver) {
  FakeFileSystem files;
  ASSERT_TRUE(Serve(files, [&] { umount2(mount_point_.c_str(), 0); }).ok());
  EXPECT_EXIT(
      {
        raise(SIGTERM);
        _exit(7);
      },
      testing::ExitedWithCode(7), "");
}

}  // namespace
}  // namespace cairn::fuse
