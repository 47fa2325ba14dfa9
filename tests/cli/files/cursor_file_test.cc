#include "cli/files/cursor_file.h"

#include <gtest/gtest.h>

#include <cstdio>
#include <random>

namespace cairn {
namespace {

FeedCursor SomeCursor() {
  return {"0123abcd", 17, 9000};
}

TEST(CursorFile, ItReadsWhatAnEditorHasSaved) {
  const std::string text = CursorText(SomeCursor());
  const std::string line = text.substr(0, text.size() - 1);
  std::string wide = "\xff\xfe";
  for (const char c : text) wide += {c, '\0'};
  for (const std::string& saved : {text, line, line + " \r\n\r\n", "\xef\xbb\xbf" + text, wide}) {
    EXPECT_EQ(ParseCursor(saved).value(), SomeCursor());
  }
  EXPECT_EQ(ParseCursor(" \n").value(), std::nullopt);
  EXPECT_FALSE(ParseCursor(text + text).has_value());
}

TEST(CursorFile, NoDamageGivesAnotherCursor) {
  constexpr uint64_t kSeed = 45;
  std::printf("seed %lu\n", kSeed);
  std::mt19937_64 random(kSeed);
  for (int i = 0; i < 20'000; ++i) {
    std::string text = CursorText(SomeCursor());
    text[random() % text.size()] = static_cast<char>(random());
    if (random() % 4 == 0) text.resize(2 + random() % text.size());
    EXPECT_EQ(ParseCursor(text).value_or(SomeCursor()), SomeCursor()) << text;
  }
}

}  // namespace
}  // namespace cairn
