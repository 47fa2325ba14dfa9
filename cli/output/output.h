// What people and scripts read: tidy tables, sizes in MiB and GiB, colour on a terminal only, JSON.
#pragma once

#include <google/protobuf/message.h>

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "common/exit_code.h"
#include "common/status.h"
#include "common/units.h"

namespace cairn {

struct Console {
  std::ostream& out;
  std::ostream& err;
  bool colour = false;  // `out` is a terminal: lines may be rewritten, too
  bool err_is_terminal = false;
};

enum class Colour { kNone, kGood, kWarning, kBad };

std::string Paint(const Console& console, Colour colour, std::string_view text);

// "250 us", "1.5 ms", "2.0 s".
std::string FormatMicroseconds(uint64_t microseconds);

// "1 inode", "3 inodes". The plural adds an "s" unless it is given.
std::string CountText(uint64_t count, std::string_view singular, std::string_view plural = "");

// "1 copy", "3 copies".
std::string CopiesText(uint32_t copies);

// Keys stay in the order in which they were added. A source that builds a document includes
// <nlohmann/json.hpp>. Verbs give most 64-bit numbers as strings, as protobuf does.
using Json = nlohmann::ordered_json;

// As JsonOf in rpc/json.h, for messages that are known to have a JSON form.
Json ToJson(const google::protobuf::Message& message);

// Returns valid JSON on one line, without a line feed. Bytes that are not UTF-8 become U+FFFD, and
// numbers that are not finite become null.
std::string JsonText(const Json& document);

// Both print one line on console.out.
void PrintJson(const Json& document, const Console& console);
void PrintJsonOf(const google::protobuf::Message& message, const Console& console);

// Prints "cairn: CAUSE" on console.err and, if `json`, {"error", "exit_code"} on console.out.
void PrintFailure(const Status& failure, ExitCode code, bool json, const Console& console);

// Replaces the characters that a terminal would act on with '?', except newlines and tabs.
std::string WithoutControls(std::string text);

// A string in TOML's quotes.
std::string QuoteToml(std::string_view text);

// Columns as wide as their widest cell, two blanks between. Colours do not count as width.
class Table {
 public:
  explicit Table(std::vector<std::string> header) : header_(std::move(header)) {}
  void Add(std::vector<std::string> row, Colour colour = Colour::kNone);
  bool empty() const { return rows_.empty(); }
  void Print(const Console& console) const;

 private:
  struct Row {
    std::vector<std::string> cells;
    Colour colour;
  };
  const std::vector<std::string> header_;
  std::vector<Row> rows_;
};

}  // namespace cairn
