#include "common/proc_file.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(ProcFileTest, AFileWithoutASizeIsRead) {
  EXPECT_TRUE(ReadProcFile("/proc/self/status").starts_with("Name:\t"));
}

TEST(ProcFileTest, AFileThatOpensAndCannotBeReadIsEmpty) {
  EXPECT_EQ(ReadProcFile("/proc/self/mem"), "");  // Nothing is mapped at address 0.
}

}  // namespace
}  // namespace cairn
