#include "common/config_keys.h"

#include <gtest/gtest.h>

#include <set>

namespace cairn {
namespace {

TEST(ConfigKeysTest, EveryKeyIsListedOnceWithHelpAndADefault) {
  for (const ConfigKind kind : kConfigKinds) {
    std::set<std::string> names;
    for (const ConfigKey& key : ConfigKeys(kind)) {
      SCOPED_TRACE(key.name);
      EXPECT_TRUE(names.insert(key.name).second);
      EXPECT_TRUE(key.help.ends_with('.'));
      EXPECT_EQ(key.default_rule.empty(), key.example.empty());
    }
    EXPECT_TRUE(names.contains("tls.key"));
  }
}

TEST(ConfigKeysTest, AKindIsFoundByItsName) {
  for (const ConfigKind kind : kConfigKinds) EXPECT_EQ(ParseConfigKind(ConfigKindName(kind)), kind);
  EXPECT_FALSE(ParseConfigKind("meta").has_value());
}

}  // namespace
}  // namespace cairn
