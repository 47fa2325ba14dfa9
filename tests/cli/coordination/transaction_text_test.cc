#include "cli/coordination/transaction_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <random>
#include <string>

#include "absl/strings/str_replace.h"

namespace cairn {
namespace {

constexpr char kSomeTransaction[] = R"({
"conditions": [{"kind": "tag", "path": "a", "tag": "1-2-3"},
               {"kind": "locked", "path": "l", "token": "18446744073709551615"}],
"steps": [{"kind": "put", "path": "b", "data": "x", "mode": "640", "ttl": "2m", "sequential": true},
          {"kind": "put", "path": "c", "data_base64": "/wA="},
          {"kind": "symlink", "path": "current", "target": "v2"},
          {"kind": "rename", "source": "d", "path": "e"}]
})";

std::string RefusalOfTransaction(const std::string& text) {
  const Result<v1::TransactRequest> parsed = ParseTransaction(text);
  return parsed ? "accepted" : parsed.error().message();
}

std::string BytesOfUtf16(const std::u16string& text, bool is_big_endian) {
  std::string bytes;
  for (const char16_t unit : u"\ufeff" + text) {
    const auto low = static_cast<char>(unit & 0xff);
    const auto high = static_cast<char>(unit >> 8);
    bytes += is_big_endian ? std::string{high, low} : std::string{low, high};
  }
  return bytes;
}

TEST(TransactionText, EveryKeyReachesItsField) {
  const v1::TransactRequest request = ParseTransaction(kSomeTransaction).value();
  EXPECT_EQ(request.conditions(0).tag(), "1-2-3");
  EXPECT_EQ(request.conditions(1).token(), UINT64_MAX);
  EXPECT_EQ(request.steps(0).mode(), 0640u);
  EXPECT_EQ(request.steps(0).seconds(), 120u);
  EXPECT_TRUE(request.steps(0).is_sequential());
  EXPECT_EQ(request.steps(1).data(), std::string("\xff\0", 2));
  EXPECT_FALSE(request.steps(1).has_mode());
  EXPECT_EQ(request.steps(2).data(), "v2");
  EXPECT_EQ(request.steps(3).kind(), v1::Step::RENAME);
  EXPECT_EQ(request.steps(3).source(), "d");
}

TEST(TransactionText, ItReadsWhatAnEditorHasSaved) {
  const std::string text = kSomeTransaction;
  for (const std::string& saved :
       {"\xef\xbb\xbf" + text, absl::StrReplaceAll(text, {{"\n", "\r\n"}})}) {
    EXPECT_EQ(ParseTransaction(saved).value().SerializeAsString(),
              ParseTransaction(text).value().SerializeAsString());
  }
  for (const bool is_big_endian : {false, true}) {
    const std::u16string wide =
        u"{\"steps\":[{\"kind\":\"mkdir\",\"path\":\"\\\\\u00f6\U0001f600\"}]}";
    EXPECT_EQ(ParseTransaction(BytesOfUtf16(wide, is_big_endian)).value().steps(0).path(),
              "\\\u00f6\U0001f600");
  }
}

TEST(TransactionText, WhatCouldHideAConditionIsRefused) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"", "invalid JSON"},
      {"{\"steps\": [}", "line 1, column 12"},
      {std::string("{}\0{}", 5), "NUL bytes"},
      {BytesOfUtf16(u"{}", /*is_big_endian=*/false) + "{", "invalid UTF-16"},
      {"[]", "expected an object"},
      {std::string(100'000, '['), "nested too deeply"},
      {std::string(5u << 20, ' '), "longer than 4 MiB"},
      {R"({"condition": []})", "'condition' is not allowed"},
      {R"({"conditions": [], "conditions": []})", "is duplicated"},
      {R"({"conditions": {}})", "list of objects"},
      {R"({"conditions": [{"kind": "exists", "path": "a", "tag": "t"}]})", "condition 1: the key"},
      {R"({"conditions": [{"path": "a"}]})", "\"kind\" is missing"},
      {R"({"steps": [{"kind": "freeze", "path": "a"}]})", "step 1: 'freeze' is not"},
      {R"({"steps": [{"kind": "mkdir", "path": "a", "mode": 755}]})", "must be a string"},
      {R"({"steps": [{"kind": "keep", "path": "a", "ttl": "99999999d"}]})", "too long"}};
  for (const auto& [text, cause] : cases) {
    EXPECT_THAT(RefusalOfTransaction(text), ::testing::HasSubstr(cause));
  }
}

TEST(TransactionText, NoDamageLosesAConditionOrAStep) {
  constexpr uint64_t kSeed = 40;
  std::printf("seed %lu\n", kSeed);
  std::mt19937_64 random(kSeed);
  const std::string narrow = kSomeTransaction;
  const std::string wide = BytesOfUtf16({narrow.begin(), narrow.end()}, /*is_big_endian=*/false);
  for (int i = 0; i < 3000; ++i) {
    std::string text = i % 4 == 0 ? wide : narrow;
    for (uint64_t n = random() % 3; n < 3; ++n) {
      text[random() % text.size()] = static_cast<char>(random());
    }
    if (random() % 8 == 0) text.resize(random() % text.size());
    const Result<v1::TransactRequest> parsed = ParseTransaction(text);
    if (parsed) {
      EXPECT_EQ(parsed->conditions_size() + parsed->steps_size(), 6) << text;
    } else {
      EXPECT_EQ(parsed.error().code(), ErrorCode::kInvalidArgument) << text;
    }
  }
}

}  // namespace
}  // namespace cairn
