// Feeds damaged texts to the parsers of the kernel's counters.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <random>
#include <string>

#include "chunkserver/speed/device_speed.h"
#include "chunkserver/speed/link_speed.h"
#include "common/hash.h"

namespace cairn {
namespace {

class KernelTextsTest : public ::testing::Test {
 protected:
  static uint64_t ChooseSeed() {
    const char* given = std::getenv("CAIRN_SEED");
    const uint64_t seed = given != nullptr ? std::strtoull(given, nullptr, 10) : RandomBits();
    std::cout << "CAIRN_SEED=" << seed << '\n';
    return seed;
  }
  std::string Damage(std::string text) {
    for (uint64_t edits = random_() % 6; edits > 0; --edits) {
      const size_t at = random_() % (text.size() + 1);
      text.replace(at, random_() % 8, random_() % 30, static_cast<char>(random_()));
    }
    return text;
  }

  static constexpr int kRounds = 5000;
  std::mt19937_64 random_{ChooseSeed()};
};

TEST_F(KernelTextsTest, ADevicesWorkNeedsSevenNumbers) {
  for (int round = 0; round < kRounds; ++round) {
    const std::string text = Damage("100 7 512 33 20 5 256\n");
    const auto digits = std::ranges::count_if(text, [](char c) { return c >= '0' && c <= '9'; });
    EXPECT_TRUE(!ParseDeviceWork(text).has_value() || digits >= 7) << text;
  }
}

TEST_F(KernelTextsTest, ADamagedLineLeavesTheOtherInterfacesAlone) {
  for (int round = 0; round < kRounds; ++round) {
    const std::string text = Damage("lo: 9 9 0 0 0 0 0 0 9 9\n") + "\neth0: 1 0 0 0 0 0 0 0 2 0\n";
    TrafficCounts traffic = ParseInterfaceTraffic(text);
    EXPECT_FALSE(traffic.contains("lo")) << text;
    EXPECT_EQ(traffic["eth0"], 3U) << text;
  }
}

}  // namespace
}  // namespace cairn
