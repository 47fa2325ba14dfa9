#include "fuse_client/process_table.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <thread>

#include "common/descriptor.h"

namespace cairn::fuse {
namespace {

TEST(ProcDirectoryTest, NamesTheProcessAndTheParentOfAThread) {
  const ProcDirectory table;
  ProcessIds ids;
  std::thread([&] { ids = table.IdsOf(static_cast<uint32_t>(gettid())).value_or(ids); }).join();
  EXPECT_EQ(ids.process, static_cast<uint32_t>(getpid()));
  EXPECT_EQ(ids.parent, static_cast<uint32_t>(getppid()));
  EXPECT_THAT(table.ListProcesses(), ::testing::Contains(ids.process));
  EXPECT_FALSE(table.IdsOf(UINT32_MAX).has_value());
}

TEST(ProcDirectoryTest, ListsTheOpenFilesOfOneDevice) {
  Descriptor file(::open("/proc/self/exe", O_RDONLY | O_CLOEXEC));
  struct stat attributes{};
  ASSERT_EQ(fstat(file.get(), &attributes), 0);
  ProcDirectory table;
  const auto is_open = [&] {
    const OpenInodes open = table.OpenInodesOf(static_cast<uint32_t>(getpid()));
    return open.inodes.contains(InodeId(attributes.st_ino));
  };
  table.SetDevice("0:0");
  EXPECT_FALSE(is_open());
  table.SetDevice(fmt::format("{}:{}", major(attributes.st_dev), minor(attributes.st_dev)));
  EXPECT_TRUE(is_open());
  file = Descriptor();
  EXPECT_FALSE(is_open());
}

}  // namespace
}  // namespace cairn::fuse
