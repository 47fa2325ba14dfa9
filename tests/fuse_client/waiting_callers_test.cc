// Programs that wait for a mount whose servers do not answer.
#include <elf.h>
#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <sys/wait.h>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <latch>
#include <semaphore>
#include <thread>
#include <vector>

#include "tests/fuse_client/played_mount.h"

namespace cairn::fuse {
namespace {

using WaitingCallersTest = PlayedMountTest;

// Whoever asks for its space waits until let go.
class StuckFileSystem : public FakeFileSystem {
 public:
  Result<FileSystemSpace> Space(InodeId) override {
    entered_.release();
    let_go_.wait();
    return FileSystemSpace();
  }
  bool AwaitCallers(int count) {
    bool all = true;
    for (int i = 0; i < count; ++i) all = all && entered_.try_acquire_for(std::chrono::seconds(10));
    return all;
  }
  void LetGo() { let_go_.count_down(); }

 private:
  std::counting_semaphore<> entered_{0};
  std::latch let_go_{1};
};

TEST_F(WaitingCallersTest, ManyCallsThatWaitDoNotHoldUpOthers) {
  constexpr int kStuck = 600;
  StuckFileSystem files;
  Play(files, [&] {
    std::vector<std::thread> callers;
    for (int i = 0; i < kStuck; ++i) {
      callers.emplace_back([this] {
        struct statvfs space{};
        EXPECT_EQ(statvfs(mount_point_.c_str(), &space), 0);
      });
    }
    const bool all_wait = files.AwaitCallers(kStuck);
    EXPECT_TRUE(all_wait);
    if (all_wait) {
      EXPECT_EQ(access(PathOf("other").c_str(), F_OK), -1);
      EXPECT_EQ(errno, ENOENT);
    }
    files.LetGo();
    for (std::thread& caller : callers) caller.join();
  });
}

// Also by the signals that would end it with a core file.
TEST_F(WaitingCallersTest, AKilledCallerIsLetGoAlthoughNobodyAnswers) {
  StuckFileSystem files;
  Play(files, [&] {
    for (const int signal : {SIGKILL, SIGQUIT, SIGABRT, SIGSEGV}) {
      const pid_t caller = fork();
      if (caller == 0) {
        prctl(PR_SET_DUMPABLE, 0);
        // A shell has its background jobs ignore SIGQUIT, and libfuse blocks it in our threads.
        std::signal(signal, SIG_DFL);
        const sigset_t none{};
        sigprocmask(SIG_SETMASK, &none, nullptr);
        struct statvfs space{};
        _exit(statvfs(mount_point_.c_str(), &space));
      }
      EXPECT_TRUE(files.AwaitCallers(1));
      kill(caller, signal);
      // Nobody answers before LetGo(): that the caller ends at all is what counts.
      const Deadline deadline = Deadline::After(std::chrono::seconds(30));
      int ended = 0;
      while (waitpid(caller, &ended, WNOHANG) == 0 && !deadline.Passed()) usleep(10'000);
      if (!WIFSIGNALED(ended)) {
        kill(caller, SIGKILL);
        waitpid(caller, &ended, 0);
      }
      EXPECT_TRUE(WIFSIGNALED(ended) && WTERMSIG(ended) == signal) << "it waits after " << signal;
    }
    files.LetGo();
  });
}

// Has room for one file, and takes its time for the first write.
class SlowFileSystem : public FakeFileSystem {
 public:
  Result<Entry> GetAttributes(InodeId inode) override {
    return inode == kFile ? File() : FakeFileSystem::GetAttributes(inode);
  }
  Result<Entry> SetAttributesOf(const Identity&, InodeId, const AttributeChanges&) override {
    return File();
  }
  Result<Opened> Create(const Identity&, InodeId, std::string_view, uint32_t, int) override {
    return Opened{*File(), nullptr};
  }
  Status Write(uint32_t, const OpenFilePtr&, uint64_t offset, std::span<const std::byte> data,
               int) override {
    // Longer than a caller is waited for that was killed.
    if (contents.empty()) std::this_thread::sleep_for(std::chrono::seconds(1));
    if (contents.size() < offset + data.size()) contents.resize(offset + data.size());
    std::memcpy(contents.data() + offset, data.data(), data.size());
    return OkStatus();
  }

  std::string contents;  // one writes, and is read when it has ended

 private:
  static constexpr InodeId kFile{2};
  Result<Entry> File() const {
    Entry entry;
    entry.attributes.st_ino = kFile.value;
    entry.attributes.st_mode = S_IFREG | 0600;
    entry.attributes.st_nlink = 1;
    entry.attributes.st_size = static_cast<off_t>(contents.size());
    return entry;
  }
};

// How many bytes a core file has by its own words.
uint64_t WholeSize(const std::string& core) {
  Elf64_Ehdr head{};
  if (core.size() < sizeof(head)) return UINT64_MAX;
  std::memcpy(&head, core.data(), sizeof(head));
  uint64_t end = head.e_phoff + uint64_t{head.e_phnum} * sizeof(Elf64_Phdr);
  if (core.size() < end) return UINT64_MAX;
  for (size_t i = 0; i < head.e_phnum; ++i) {
    Elf64_Phdr part{};
    std::memcpy(&part, core.data() + head.e_phoff + i * sizeof(part), sizeof(part));
    end = std::max<uint64_t>(end, part.p_offset + part.p_filesz);
  }
  return end;
}

TEST_F(WaitingCallersTest, ACoreFileIsWrittenToItsEndHoweverLongThatTakes) {
  std::string pattern;
  std::ifstream("/proc/sys/kernel/core_pattern") >> pattern;
  if (pattern.find_first_of("|/") != std::string::npos) GTEST_SKIP() << "they go to " << pattern;
  // sudo sets the hard limit to 0, and in a container root may not raise it.
  const rlimit none_yet{0, RLIM_INFINITY};
  if (setrlimit(RLIMIT_CORE, &none_yet) != 0) GTEST_SKIP() << "core files are not allowed";
  SlowFileSystem files;
  Play(files, [&] {
    const pid_t program = fork();
    if (program == 0) {
      const rlimit unlimited{RLIM_INFINITY, RLIM_INFINITY};
      setrlimit(RLIMIT_CORE, &unlimited);
      if (chdir(mount_point_.c_str()) != 0) _exit(1);
      execl("/bin/sh", "sh", "-c", "kill -ABRT $$", nullptr);
      _exit(1);
    }
    int ended = 0;
    waitpid(program, &ended, 0);
    EXPECT_TRUE(WIFSIGNALED(ended) && WTERMSIG(ended) == SIGABRT);
  });
  EXPECT_LE(WholeSize(files.contents), files.contents.size());
}

}  // namespace
}  // namespace cairn::fuse
