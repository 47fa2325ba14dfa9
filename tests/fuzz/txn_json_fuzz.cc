// The file of `cairn txn --file`. An accepted transaction says exactly what its JSON says, in every
// encoding. A refusal is one short line that is safe to print.
#include <iconv.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "cli/coordination/transaction_text.h"
#include "common/printable.h"
#include "common/units.h"
#include "metaserver/machine/transactions/request_check.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

std::optional<std::string> Recode(std::string text, const char* from, const char* to) {
  std::string result(2 * text.size(), '\0');
  char* in = text.data();
  char* out = result.data();
  size_t in_left = text.size();
  size_t out_left = result.size();
  iconv_t converter = iconv_open(to, from);
  iconv(converter, &in, &in_left, &out, &out_left);
  iconv_close(converter);
  if (in_left > 0) return std::nullopt;
  return result.substr(0, result.size() - out_left);
}

// Counts the colons outside strings. A parsed document has lost the keys that came twice.
size_t CountKeys(std::string_view json) {
  size_t keys = 0;
  bool is_in_string = false;
  for (size_t i = 0; i < json.size(); i += json[i] == '\\' ? 2 : 1) {
    if (json[i] == '"') is_in_string = !is_in_string;
    if (json[i] == ':' && !is_in_string) ++keys;
  }
  return keys;
}

void ReadPlainly(const std::string& key, const std::string& value, v1::Condition& condition) {
  if (key == "tag") {
    CAIRN_CHECK(condition.kind() == v1::Condition::TAG);
    return condition.set_tag(value);
  }
  CAIRN_CHECK(key == "token" && condition.kind() == v1::Condition::LOCKED);
  condition.set_token(std::stoull(value));
}

void ReadPlainly(const std::string& key, const std::string& value, v1::Step& step) {
  if (key == "sequential") return step.set_is_sequential(value == "true");
  if (key == "mode") {
    const uint64_t mode = std::stoull(value, nullptr, 8);
    CAIRN_CHECK(mode <= 07777);
    return step.set_mode(static_cast<uint32_t>(mode));
  }
  if (key == "ttl") {
    const int64_t seconds = ParseDuration(value).value().count();
    CAIRN_CHECK(seconds <= UINT32_MAX && (seconds > 0 || step.kind() == v1::Step::KEEP));
    return step.set_seconds(static_cast<uint32_t>(seconds));
  }
  // The other keys exclude each other.
  CAIRN_CHECK(step.data().empty() && step.source().empty());
  if (key == "source") return step.set_source(value);
  if (key == "data" || key == "target") return step.set_data(value);
  CAIRN_CHECK(key == "data_base64" && absl::Base64Unescape(value, step.mutable_data()));
}

template <typename Part>
void ReadPlainly(const nlohmann::json& object, Part& part) {
  typename Part::Kind kind{};
  CAIRN_CHECK(Part::Kind_Parse(absl::AsciiStrToUpper(object.at("kind").get<std::string>()), &kind));
  part.set_kind(kind);
  part.set_path(object.at("path").get<std::string>());
  for (auto item = object.begin(); item != object.end(); ++item) {
    if (item.key() == "kind" || item.key() == "path") continue;
    ReadPlainly(item.key(), item->is_string() ? item->get<std::string>() : item->dump(), part);
  }
}

void CheckSaysTheSame(const std::string& json, const v1::TransactRequest& request) {
  const nlohmann::json document = nlohmann::json::parse(json);
  CAIRN_CHECK(document.size() == document.count("conditions") + document.count("steps"));
  CAIRN_CHECK(CountKeys(json) == CountKeys(document.dump()));
  v1::TransactRequest plain;
  for (const auto& each : document.value("conditions", nlohmann::json::array())) {
    ReadPlainly(each, *plain.add_conditions());
  }
  for (const auto& each : document.value("steps", nlohmann::json::array())) {
    ReadPlainly(each, *plain.add_steps());
  }
  CAIRN_CHECK(plain.SerializeAsString() == request.SerializeAsString());
  // The mount's parser refuses a string that is not UTF-8.
  CAIRN_CHECK(plain.ParseFromString(request.SerializeAsString()));
}

void CheckIsPrintable(const Status& status) {
  CAIRN_CHECK(status.message() == Printable(status.message(), /*max_bytes=*/500));
}

}  // namespace

CAIRN_FUZZ_TARGET(txn_json, std::string_view bytes) {
  const Result<v1::TransactRequest> request = ParseTransaction(bytes);
  if (!request) {
    CAIRN_CHECK(request.error().code() == ErrorCode::kInvalidArgument);
    return CheckIsPrintable(request.error());
  }
  const bool is_wide = bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff");
  const std::string mark = "\xef\xbb\xbf";
  if (bytes.starts_with(mark)) bytes.remove_prefix(mark.size());
  const auto json = Recode(std::string(bytes), is_wide ? "UTF-16" : "UTF-8", "UTF-8");
  CAIRN_CHECK(json.has_value());
  CheckSaysTheSame(*json, *request);
  CheckIsPrintable(CheckTransaction(*request));
  const char* const encoding = json->size() % 2 == 0 ? "UTF-16LE" : "UTF-16BE";
  const auto again = ParseTransaction(Recode(mark + *json, "UTF-8", encoding).value());
  CAIRN_CHECK(again && again->SerializeAsString() == request->SerializeAsString());
}

}  // namespace cairn
