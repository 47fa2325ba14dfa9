#include "cli/output/output.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/status.h"
#include "rpc/json.h"

namespace cairn {

std::string Paint(const Console& console, Colour colour, std::string_view text) {
  if (!console.colour || colour == Colour::kNone) return std::string(text);
  const int number = colour == Colour::kGood ? 32 : colour == Colour::kWarning ? 33 : 31;
  return fmt::format("\x1b[{}m{}\x1b[0m", number, text);
}

std::string FormatMicroseconds(uint64_t microseconds) {
  if (microseconds < 1000) return fmt::format("{} us", microseconds);
  const double milliseconds = static_cast<double>(microseconds) / 1000;
  return milliseconds < 1000 ? fmt::format("{:.1f} ms", milliseconds)
                             : fmt::format("{:.1f} s", milliseconds / 1000);
}

std::string CountText(uint64_t count, std::string_view singular, std::string_view plural) {
  if (count == 1) return fmt::format("1 {}", singular);
  if (plural.empty()) return fmt::format("{} {}s", count, singular);
  return fmt::format("{} {}", count, plural);
}

std::string CopiesText(uint32_t copies) {
  return CountText(copies, "copy", "copies");
}

namespace {
std::string DumpAsUtf8(const Json& document) {
  return document.dump(/*indent=*/-1, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace);
}

// JSON allows these characters unescaped. But terminals obey U+0080 to U+009F, and some readers end
// a line at U+0085, U+2028 and U+2029.
std::vector<std::pair<std::string, std::string>> ControlEscapes() {
  std::vector<std::pair<std::string, std::string>> escapes = {{"\u2028", "\\u2028"},
                                                              {"\u2029", "\\u2029"}};
  for (int code = 0x80; code <= 0x9f; ++code) {
    escapes.emplace_back(std::string{'\xc2', static_cast<char>(code)},
                         fmt::format("\\u{:04x}", code));
  }
  return escapes;
}

std::string ProtobufText(const google::protobuf::Message& message) {
  Result<std::string> text = JsonOf(message);
  CAIRN_CHECK(text.has_value());
  return *std::move(text);
}

Json ParseProtobufText(const std::string& text) {
  Json document = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!document.is_discarded()) return document;
  // Protobuf drops most bytes that are not UTF-8, but passes on overlong sequences, which the
  // parser refuses. Dumping the text as one string and reading it back replaces them.
  return Json::parse(Json::parse(DumpAsUtf8(text)).get<std::string>());
}
}  // namespace

Json ToJson(const google::protobuf::Message& message) {
  return ParseProtobufText(ProtobufText(message));
}

std::string JsonText(const Json& document) {
  return absl::StrReplaceAll(DumpAsUtf8(document), ControlEscapes());
}

void PrintJson(const Json& document, const Console& console) {
  console.out << JsonText(document) + "\n";
}

void PrintJsonOf(const google::protobuf::Message& message, const Console& console) {
  const std::string text = ProtobufText(message);
  // An answer can have megabytes, and plain ASCII needs no repair.
  if (std::ranges::all_of(text, absl::ascii_isascii)) {
    console.out << text + "\n";
  } else {
    PrintJson(ParseProtobufText(text), console);
  }
}

std::string QuoteToml(std::string_view text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      quoted += {'\\', c};
    } else if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      quoted += fmt::format("\\u{:04x}", static_cast<unsigned>(c));
    } else {
      quoted += c;
    }
  }
  return quoted + "\"";
}

std::string WithoutControls(std::string text) {
  for (size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    if ((byte < ' ' && byte != '\n' && byte != '\t') || byte == 0x7F) text[i] = '?';
    // U+0080 to U+009F are control characters too.
    if (byte == 0xC2 && (text[i + 1] & 0xE0) == 0x80) text.replace(i, 2, "?");
  }
  return text;
}

void PrintFailure(const Status& failure, ExitCode code, bool json, const Console& console) {
  const std::string cause =
      failure.message().empty() ? std::string(ErrorCodeName(failure.code())) : failure.message();
  console.err << "cairn: " << WithoutControls(cause) << "\n";
  if (json) PrintJson({{"error", cause}, {"exit_code", static_cast<int>(code)}}, console);
}

void Table::Add(std::vector<std::string> row, Colour colour) {
  CAIRN_CHECK(row.size() == header_.size());
  for (std::string& cell : row) cell = WithoutControls(std::move(cell));
  rows_.push_back({std::move(row), colour});
}

namespace {
std::string Line(const std::vector<std::string>& cells, const std::vector<size_t>& widths) {
  std::string line;
  for (size_t i = 0; i < cells.size(); ++i) {
    line += i + 1 == cells.size() ? cells[i] : fmt::format("{:<{}}  ", cells[i], widths[i]);
  }
  line.erase(line.find_last_not_of(' ') + 1);
  return line;
}
}  // namespace

void Table::Print(const Console& console) const {
  std::vector<size_t> widths;
  for (const std::string& title : header_) widths.push_back(title.size());
  for (const Row& row : rows_) {
    for (size_t i = 0; i < row.cells.size(); ++i) {
      widths[i] = std::max(widths[i], row.cells[i].size());
    }
  }
  console.out << Line(header_, widths) << "\n";
  for (const Row& row : rows_) {
    console.out << Paint(console, row.colour, Line(row.cells, widths)) << "\n";
  }
}

}  // namespace cairn
