#include "namespace/open_flags.h"

#include <gtest/gtest.h>

#include "namespace/operations/unnamed.h"

namespace cairn {
namespace {

constexpr uint32_t kTmpfileOfX86 = 020200000;
constexpr uint32_t kTmpfileOfArm64 = 020040000;

bool AsksForUnnamedFile(uint32_t flags) {
  v1::CreateRequest request;
  request.set_flags(flags);
  return MakesUnnamed(request);
}

TEST(OpenFlagsTest, RuleM7TmpfileOfEveryArchitectureMakesAnUnnamedFile) {
  EXPECT_TRUE(AsksForUnnamedFile(kTmpfileOfX86 | O_RDWR));
  EXPECT_TRUE(AsksForUnnamedFile(kTmpfileOfArm64 | O_RDWR));
  EXPECT_FALSE(AsksForUnnamedFile(O_DIRECTORY | O_DIRECT | O_RDWR));
}

TEST(OpenFlagsTest, OlderMetaserversOfEveryArchitectureUnderstandTmpfile) {
  EXPECT_EQ(RequestFlagsOf(O_TMPFILE | O_RDWR), kTmpfileOfX86 | kTmpfileOfArm64 | O_RDWR);
}

TEST(OpenFlagsTest, FlagsThatDifferBetweenArchitecturesAreNotSent) {
  const int sent = O_WRONLY | O_EXCL | O_TRUNC | kOpenToExecute;
  EXPECT_EQ(RequestFlagsOf(sent | O_DIRECT | O_NOFOLLOW | O_DIRECTORY), uint32_t{sent});
}

}  // namespace
}  // namespace cairn
