#include "cli/coordination/transaction_text.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn {
namespace {

constexpr size_t kLongestQuotedValue = 60;
constexpr size_t kMostTransactionParts = 128;

std::string QuotedValue(std::string_view text) {
  return "'" + Printable(text, kLongestQuotedValue) + "'";
}

// JSON has characters beyond ASCII only in strings, where an escape stands for a unit of UTF-16.
std::string JsonOfUtf16(std::string_view text) {
  const size_t high = text.starts_with("\xfe\xff") ? 0 : 1;
  std::string narrow;
  bool is_escaped = false;
  for (size_t i = 2; i + 1 < text.size(); i += 2) {
    const unsigned unit = static_cast<uint8_t>(text[i + high]) * 256u +  //
                          static_cast<uint8_t>(text[i + 1 - high]);
    if (unit < 0x80) {
      narrow += static_cast<char>(unit);
    } else {
      narrow += is_escaped ? "?" : fmt::format("\\u{:04x}", unit);
    }
    is_escaped = unit == '\\' && !is_escaped;
  }
  return narrow;
}

Result<nlohmann::json> ParseStrictJson(std::string_view text) {
  using Event = nlohmann::json::parse_event_t;
  if (text.find('\0') != std::string_view::npos) {
    return Fail(ErrorCode::kInvalidArgument, "invalid JSON: the input contains NUL bytes");
  }
  std::vector<std::set<std::string>> keys;
  size_t values = 0;
  const auto check = [&](int depth, Event event, const nlohmann::json& parsed) {
    if (depth > 3) throw std::invalid_argument("the JSON is nested too deeply");
    if (++values > 64 * kMostTransactionParts) {
      throw std::invalid_argument("a transaction can have at most 128 steps and 128 conditions");
    }
    if (event == Event::object_start) keys.emplace_back();
    if (event == Event::object_end) keys.pop_back();
    if (event == Event::key && !keys.back().insert(parsed.get<std::string>()).second) {
      throw std::invalid_argument("the key " + QuotedValue(parsed.get<std::string>()) +
                                  " is duplicated");
    }
    return true;
  };
  try {
    return nlohmann::json::parse(text, check);
  } catch (const nlohmann::json::exception& error) {
    const std::string_view cause = error.what();
    return Fail(ErrorCode::kInvalidArgument, "invalid JSON: {}",
                Printable(cause.substr(cause.find(' ') + 1), /*max_bytes=*/300));
  } catch (const std::invalid_argument& error) {
    return Fail(ErrorCode::kInvalidArgument, "{}", error.what());
  }
}

// Each key is taken once, so those that are left at the end are unknown.
class JsonFields {
 public:
  explicit JsonFields(nlohmann::json object) : object_(std::move(object)) {}

  bool Has(const char* key) const { return object_.contains(key); }

  nlohmann::json Take(const char* key) {
    nlohmann::json value = std::move(object_[key]);
    object_.erase(key);
    return value;
  }

  Result<std::string> TakeText(const char* key) {
    if (!Has(key)) return Fail(ErrorCode::kInvalidArgument, "\"{}\" is missing", key);
    const nlohmann::json value = Take(key);
    if (value.is_string()) return value.get<std::string>();
    if (value.is_number_unsigned() && std::string_view(key) == "token") return value.dump();
    return Fail(ErrorCode::kInvalidArgument, "\"{}\" must be a string", key);
  }

  Status CheckAllAreTaken() const {
    if (object_.empty()) return OkStatus();
    return {ErrorCode::kInvalidArgument,
            "the key " + QuotedValue(object_.begin().key()) + " is not allowed here"};
  }

 private:
  nlohmann::json object_;
};

Status ReadCondition(JsonFields& fields, v1::TransactRequest& request) {
  v1::Condition& condition = *request.add_conditions();
  ASSIGN_OR_RETURN(const std::string name, fields.TakeText("kind"));
  v1::Condition::Kind kind{};
  if (!v1::Condition::Kind_Parse(absl::AsciiStrToUpper(name), &kind)) {
    return {ErrorCode::kInvalidArgument,
            QuotedValue(name) + " is not exists, absent, tag or locked"};
  }
  condition.set_kind(kind);
  ASSIGN_OR_RETURN(*condition.mutable_path(), fields.TakeText("path"));
  if (kind == v1::Condition::TAG) {
    ASSIGN_OR_RETURN(*condition.mutable_tag(), fields.TakeText("tag"));
  } else if (kind == v1::Condition::LOCKED) {
    ASSIGN_OR_RETURN(const uint64_t token, fields.TakeText("token").and_then(ParseLockToken));
    condition.set_token(token);
  }
  return OkStatus();
}

Status ReadPutFields(JsonFields& fields, v1::Step& step) {
  if (fields.Has("source")) {
    ASSIGN_OR_RETURN(*step.mutable_source(), fields.TakeText("source"));
    if (step.source().empty()) return {ErrorCode::kInvalidArgument, "\"source\" is empty"};
  } else if (fields.Has("data_base64")) {
    ASSIGN_OR_RETURN(const std::string encoded, fields.TakeText("data_base64"));
    if (!absl::Base64Unescape(encoded, step.mutable_data())) {
      return {ErrorCode::kInvalidArgument, "\"data_base64\" is not valid base64"};
    }
  } else {
    ASSIGN_OR_RETURN(*step.mutable_data(), fields.TakeText("data"));
  }
  if (!fields.Has("sequential")) return OkStatus();
  const nlohmann::json sequential = fields.Take("sequential");
  step.set_is_sequential(sequential == true);
  if (sequential.is_boolean()) return OkStatus();
  return {ErrorCode::kInvalidArgument, "\"sequential\" must be true or false"};
}

Status ReadStep(JsonFields& fields, v1::TransactRequest& request) {
  v1::Step& step = *request.add_steps();
  ASSIGN_OR_RETURN(const std::string name, fields.TakeText("kind"));
  v1::Step::Kind kind{};
  if (!v1::Step::Kind_Parse(absl::AsciiStrToUpper(name), &kind) || kind < v1::Step::PUT ||
      kind > v1::Step::KEEP) {
    return {
        ErrorCode::kInvalidArgument,
        QuotedValue(name) + " is not put, mkdir, symlink, link, rename, exchange, remove or keep"};
  }
  step.set_kind(kind);
  ASSIGN_OR_RETURN(*step.mutable_path(), fields.TakeText("path"));
  const bool is_put = kind == v1::Step::PUT;
  if (is_put) RETURN_IF_ERROR(ReadPutFields(fields, step));
  if (kind == v1::Step::SYMLINK) {
    ASSIGN_OR_RETURN(*step.mutable_data(), fields.TakeText("target"));
  } else if (kind >= v1::Step::LINK && kind <= v1::Step::EXCHANGE) {
    ASSIGN_OR_RETURN(*step.mutable_source(), fields.TakeText("source"));
  }
  if ((is_put || kind == v1::Step::MKDIR) && fields.Has("mode")) {
    ASSIGN_OR_RETURN(const uint32_t mode, fields.TakeText("mode").and_then(ParseFileMode));
    step.set_mode(mode);
  }
  if (kind == v1::Step::KEEP || (is_put && fields.Has("ttl"))) {
    ASSIGN_OR_RETURN(const std::string ttl, fields.TakeText("ttl"));
    ASSIGN_OR_RETURN(const uint32_t seconds,
                     ParseStepSeconds(ttl, is_put ? 1 : 0, BareNumber::kRefused));
    step.set_seconds(seconds);
  }
  return OkStatus();
}

Status ReadParts(JsonFields& document, const std::string& part,
                 Status (*read)(JsonFields&, v1::TransactRequest&), v1::TransactRequest& request) {
  const std::string key = part + "s";
  if (!document.Has(key.c_str())) return OkStatus();
  const nlohmann::json list = document.Take(key.c_str());
  if (!list.is_array() ||
      !std::all_of(list.begin(), list.end(), [](const auto& each) { return each.is_object(); })) {
    return Status::Error(ErrorCode::kInvalidArgument, "\"{}\" must be a list of objects", key);
  }
  for (size_t i = 0; i < list.size(); ++i) {
    JsonFields fields(list[i]);
    Status status = read(fields, request);
    if (status.ok()) status = fields.CheckAllAreTaken();
    if (!status.ok())
      return Status::Error(status.code(), "{} {}: {}", part, i + 1, status.message());
  }
  return OkStatus();
}

}  // namespace

Result<v1::TransactRequest> ParseTransaction(std::string_view text) {
  if (text.size() > kLongestTransactionText) {
    return Fail(ErrorCode::kInvalidArgument, "the input is longer than {} MiB",
                kLongestTransactionText >> 20);
  }
  const bool is_wide = text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff");
  if (is_wide && text.size() % 2 != 0) {
    return Fail(ErrorCode::kInvalidArgument, "invalid UTF-16: the last character is incomplete");
  }
  ASSIGN_OR_RETURN(nlohmann::json parsed,
                   is_wide ? ParseStrictJson(JsonOfUtf16(text)) : ParseStrictJson(text));
  if (!parsed.is_object()) {
    return Fail(ErrorCode::kInvalidArgument, R"(expected an object with "conditions" and "steps")");
  }
  JsonFields document(std::move(parsed));
  v1::TransactRequest request;
  RETURN_IF_ERROR(ReadParts(document, "condition", ReadCondition, request));
  RETURN_IF_ERROR(ReadParts(document, "step", ReadStep, request));
  RETURN_IF_ERROR(document.CheckAllAreTaken());
  return request;
}

Result<uint32_t> ParseFileMode(std::string_view text) {
  uint32_t mode = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), mode, 8);
  if (error == std::errc() && end == text.data() + text.size() && mode <= 07777) return mode;
  return Fail(ErrorCode::kInvalidArgument, "invalid mode {} (expected an octal mode such as 644)",
              QuotedValue(text));
}

Result<uint64_t> ParseLockToken(std::string_view text) {
  uint64_t token = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), token);
  if (error == std::errc() && end == text.data() + text.size()) return token;
  return Fail(ErrorCode::kInvalidArgument, "invalid lock token {}", QuotedValue(text));
}

Result<uint32_t> ParseStepSeconds(std::string_view text, uint32_t least, BareNumber bare) {
  ASSIGN_OR_RETURN(const std::chrono::seconds time, ParseDuration(text, bare));
  if (time.count() >= least && time.count() <= UINT32_MAX)
    return static_cast<uint32_t>(time.count());
  return Fail(ErrorCode::kInvalidArgument, "duration {} is too {}", QuotedValue(text),
              time.count() < least ? "short" : "long");
}

}  // namespace cairn
