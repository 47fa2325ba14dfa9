#include "metaserver/store/cached_view.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

class CountedReads final : public ReadView {
 public:
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    ++reads;
    if (key == "broken") return Fail(ErrorCode::kIoError, "a bad block");
    return key == "there" ? std::optional<std::string>("value") : std::nullopt;
  }
  Status Scan(std::string_view, std::string_view,
              const std::function<bool(std::string_view, std::string_view)>&) const override {
    return OkStatus();
  }

  mutable int reads = 0;
};

TEST(CachedViewTest, RowsAndTheirAbsenceAreReadOnceAndErrorsEachTime) {
  const CountedReads below;
  const CachedView view(below);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(view.Get("there").value(), "value");
    EXPECT_EQ(view.Get("absent").value(), std::nullopt);
  }
  EXPECT_EQ(below.reads, 2);
  EXPECT_FALSE(view.Get("broken").has_value());
  EXPECT_FALSE(view.Get("broken").has_value());
  EXPECT_EQ(below.reads, 4);
}

TEST(CachedViewTest, ACacheFollowsChangesUntilItHasGrownLarge) {
  const CountedReads below;
  RowCache cache;
  const CachedView view(below, cache);
  EXPECT_EQ(view.Get("there").value(), "value");
  cache.Follow({{"there", std::nullopt}, {"new", "row"}});
  EXPECT_EQ(view.Get("there").value(), std::nullopt);
  EXPECT_EQ(view.Get("new").value(), "row");
  EXPECT_EQ(below.reads, 1);
  cache.Follow({{"large", std::string(RowCache::kMostBytesKept, 'x')}, {"there", "value"}});
  EXPECT_EQ(view.Get("there").value(), "value");
  EXPECT_EQ(below.reads, 2);
}

}  // namespace
}  // namespace cairn
