#include "cli/output/output.h"

#include <gmock/gmock.h>

#include <limits>
#include <nlohmann/json.hpp>
#include <sstream>

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/monitoring.pb.h"

namespace cairn {
namespace {

TEST(FormatBytesTest, CountsInPowersOfTwo) {
  EXPECT_EQ(FormatBytes(0), "0 B");
  EXPECT_EQ(FormatBytes(1023), "1023 B");
  EXPECT_EQ(FormatBytes(16 << 20), "16.0 MiB");
  EXPECT_EQ(FormatBytes(uint64_t{3} << 29), "1.5 GiB");
  EXPECT_EQ(FormatBytes(~uint64_t{0}), "16.0 EiB");
}

TEST(ToJsonTest, KeepsNamesAndDefaults) {
  v1::HealthItem item;
  item.set_code("FULL");
  EXPECT_EQ(JsonText(ToJson(item)), R"({"code":"FULL","severity":"","subject":"","text":""})");
}

TEST(ToJsonTest, KeepsTheFormThatProtobufGivesToNumbers) {
  v1::ActivityRates rates;
  rates.set_operations_per_second(2);
  rates.set_read_bytes_per_second(0.1);
  rates.set_written_bytes_per_second(std::numeric_limits<double>::quiet_NaN());
  EXPECT_EQ(JsonText(ToJson(rates)), R"({"operations_per_second":2,"read_bytes_per_second":0.1,)"
                                     R"("written_bytes_per_second":"NaN"})");
}

TEST(ToJsonTest, GivesValidJsonForAMessageWhoseTextIsNotUtf8) {
  // A stray byte, a cut sequence, one before a quote, a surrogate and an overlong sequence.
  for (const char* text : {"a\xff", "a\xe2\x82", "a\xe2\"", "a\xed\xa0\x80", "a\xc1\x81"}) {
    v1::HealthItem item;
    item.set_subject(text);
    item.set_text("next");
    const Json read_back = Json::parse(JsonText(ToJson(item)));
    EXPECT_THAT(read_back.at("subject").get<std::string>(), testing::StartsWith("a"));
    EXPECT_EQ(read_back.at("text").get<std::string>(), "next");
  }
}

TEST(PrintJsonOfTest, PrintsOneLineOfValidJsonForAnyText) {
  for (const char* text : {"plain", "\"\n\x1b", "caf\u00e9\u0085", "a\xc1\x81"}) {
    v1::HealthItem item;
    item.set_subject(text);
    std::ostringstream out;
    PrintJsonOf(item, {out, out});
    EXPECT_EQ(out.str(), JsonText(ToJson(item)) + "\n");
  }
}

TEST(JsonTextTest, EscapesQuotesAndControlCharacters) {
  EXPECT_EQ(JsonText("a\"b\\c\n\x1b"), R"("a\"b\\c\n\u001b")");
  EXPECT_EQ(JsonText(std::string(1, '\0')), R"("\u0000")");
  EXPECT_EQ(JsonText("\xc2\x85\xc2\x9b\u2028\u2029"), R"("\u0085\u009b\u2028\u2029")");
}

TEST(JsonTextTest, ReplacesBytesThatAreNotUtf8AndKeepsOtherText) {
  EXPECT_EQ(JsonText({{"\xff", "caf\xe9\""}}), "{\"\ufffd\":\"caf\ufffd\\\"\"}");
  EXPECT_EQ(JsonText("cut \xe2\x82"), "\"cut \ufffd\"");
  EXPECT_EQ(JsonText("caf\u00e9"), "\"caf\u00e9\"");
}

TEST(JsonTextTest, WritesNullForNumbersThatAreNotFinite) {
  using Limits = std::numeric_limits<double>;
  EXPECT_EQ(JsonText({Limits::quiet_NaN(), Limits::infinity(), -Limits::infinity()}),
            "[null,null,null]");
}

TEST(PrintJsonTest, PrintsOneLineWithTheKeysInTheirOrder) {
  std::ostringstream out;
  PrintJson({{"z", std::vector<std::string>()}, {"a", std::vector<std::string>{"a", "b"}}},
            Console{out, out});
  EXPECT_EQ(out.str(), "{\"z\":[],\"a\":[\"a\",\"b\"]}\n");
}

TEST(TableTest, AlignsColumnsAndColoursOnlyWhenAsked) {
  Table table({"A", "LONG"});
  table.Add({"wide one", "x"}, Colour::kBad);
  std::ostringstream plain, coloured, errors;
  table.Print(Console{plain, errors, false});
  EXPECT_EQ(plain.str(), "A         LONG\nwide one  x\n");
  table.Print(Console{coloured, errors, true});
  EXPECT_THAT(coloured.str(), testing::HasSubstr("\x1b[31mwide one  x\x1b[0m"));
}

}  // namespace
}  // namespace cairn
