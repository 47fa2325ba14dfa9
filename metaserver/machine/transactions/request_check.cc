#include "metaserver/machine/transactions/request_check.h"

#include <set>

#include "absl/strings/ascii.h"
#include "common/barriers.h"
#include "common/ids.h"
#include "common/printable.h"
#include "namespace/limits.h"
#include "namespace/names.h"

namespace cairn {
namespace {

// Each name is looked up on the one thread that applies the log.
constexpr size_t kMostNamesOnPaths = 4096;
constexpr size_t kMostBarriers = 1024;
constexpr size_t kLongestStepPath = 4096;
constexpr size_t kLongestShownPath = 200;
constexpr size_t kLongestTag = 64;
constexpr uint32_t kLongestNoticeSeconds = 3600;

Status Malformed(std::string_view why) {
  return {ErrorCode::kInvalidArgument, std::string(why)};
}

Status CheckRelativePath(std::string_view path, size_t& name_count) {
  if (path.size() > kLongestStepPath) return {ErrorCode::kNameTooLong, "the path is too long"};
  const std::vector<std::string_view> names = NamesOnPath(path);
  if (path.starts_with('/') || std::ranges::count(names, "..") > 0) {
    return Malformed("the path is outside the directory of the transaction");
  }
  for (const std::string_view name : names) RETURN_IF_ERROR(CheckName(name));
  name_count += names.size();
  if (name_count <= kMostNamesOnPaths) return OkStatus();
  return Status::Error(ErrorCode::kTooLarge, "the paths have more than {} components in total",
                       kMostNamesOnPaths);
}

bool ChangesItsName(const v1::Step& step) {
  return step.kind() >= v1::Step::PUT && step.kind() <= v1::Step::REMOVE;
}

Status CheckPutStep(const v1::Step& step) {
  if (!step.source().empty() && !step.data().empty()) {
    return Malformed("data and a source cannot be combined");
  }
  if (step.is_ephemeral() && step.seconds() != 0) {
    return Malformed("an ephemeral file cannot have a time to live");
  }
  const std::vector<std::string_view> names = NamesOnPath(step.path());
  if (step.is_sequential() && !names.empty() && !step.path().ends_with('/') &&
      names.back().size() + kSequenceDigits > kMaxNameBytes) {
    return {ErrorCode::kNameTooLong, "the name is too long to append a sequence number"};
  }
  return OkStatus();
}

Status CheckStepFields(const v1::TransactRequest& request, const v1::Step& step) {
  const v1::Step::Kind kind = step.kind();
  if (kind == v1::Step::NONE || kind == v1::Step::EXPIRE || !v1::Step::Kind_IsValid(kind)) {
    return Malformed("unknown step type");
  }
  if (step.data().size() > kMaxInlineBytes) {
    return Status::Error(ErrorCode::kTooLarge, "{} bytes of data exceed the limit of {} per step",
                         step.data().size(), kMaxInlineBytes);
  }
  if (step.mode() > 07777) return Malformed("the mode must contain only permission bits");
  if (kind != v1::Step::PUT && (step.is_sequential() || step.is_ephemeral())) {
    return Malformed("only a put can be sequential or ephemeral");
  }
  if (ChangesItsName(step) && !step.is_sequential() && NamesOnPath(step.path()).empty()) {
    return Malformed("the path has no file name");
  }
  const bool needs_source = kind >= v1::Step::LINK && kind <= v1::Step::EXCHANGE;
  if ((needs_source || !step.source().empty()) && NamesOnPath(step.source()).empty()) {
    return Malformed("the source has no file name");
  }
  const bool locks = step.is_ephemeral() || (kind >= v1::Step::TAKE && kind <= v1::Step::RELEASE);
  if (locks && (request.id().session() == 0 || request.owner() == 0)) {
    return Malformed("a lock needs a session and an owner");
  }
  if (kind == v1::Step::FREEZE && (step.seconds() == 0 || step.seconds() > kLongestNoticeSeconds)) {
    return Malformed("the thaw delay must be between 1 second and 1 hour");
  }
  return kind == v1::Step::PUT ? CheckPutStep(step) : OkStatus();
}

using ChangedPaths = std::set<std::vector<std::string_view>>;

Status CheckStep(const v1::TransactRequest& request, const v1::Step& step, ChangedPaths& changed,
                 size_t& name_count) {
  RETURN_IF_ERROR(CheckRelativePath(step.path(), name_count));
  RETURN_IF_ERROR(CheckRelativePath(step.source(), name_count));
  RETURN_IF_ERROR(CheckStepFields(request, step));
  if ((step.kind() == v1::Step::GET) != (request.steps(0).kind() == v1::Step::GET)) {
    return Malformed("a transaction cannot combine gets with changes");
  }
  if (!ChangesItsName(step) || step.is_sequential()) return OkStatus();
  const std::vector<std::string_view> names = NamesOnPath(step.path());
  if (names == NamesOnPath(step.source()) || !changed.insert(names).second) {
    return Malformed("the path is specified twice");
  }
  return OkStatus();
}

Status CheckCondition(const v1::Condition& condition, size_t& name_count) {
  if (!v1::Condition::Kind_IsValid(condition.kind())) return Malformed("unknown condition type");
  const bool has_tag = !condition.tag().empty() && condition.tag().size() <= kLongestTag;
  if (condition.kind() == v1::Condition::TAG && !has_tag) return Malformed("invalid tag");
  return CheckRelativePath(condition.path(), name_count);
}

// No mount can lie on a directory that the transaction itself makes.
Status CheckStaysInDirectory(const v1::TransactRequest& request) {
  std::set<std::string_view> made;
  const auto check = [&](std::string_view path, bool enters_last) {
    const std::vector<std::string_view> names = NamesOnPath(path);
    const bool stays = names.size() <= (enters_last ? 0 : 1) || made.contains(names.front());
    return stays ? OkStatus() : UnknownMountsError(path);
  };
  for (const v1::Condition& each : request.conditions()) RETURN_IF_ERROR(check(each.path(), false));
  for (const v1::Step& step : request.steps()) {
    const bool is_of_directory =
        step.kind() >= v1::Step::MAKE_QUEUE && step.kind() != v1::Step::EXTEND;
    const bool ends_in_directory = step.path().ends_with('/') || step.path().ends_with("/.");
    RETURN_IF_ERROR(
        check(step.path(), is_of_directory || (step.is_sequential() && ends_in_directory)));
    RETURN_IF_ERROR(check(step.source(), false));
    if (step.kind() == v1::Step::MKDIR) made.insert(step.path());
    if (step.kind() == v1::Step::RENAME || step.kind() == v1::Step::EXCHANGE) made.clear();
  }
  return OkStatus();
}

Status ErrorOfPart(std::string_view part, int index, const std::string& kind, std::string_view path,
                   const Status& error) {
  return Status::Error(error.code(), "{} {} ({} {}): {}", part, index + 1,
                       absl::AsciiStrToLower(kind),
                       path.empty() ? "." : Printable(path, kLongestShownPath), error.message());
}

}  // namespace

std::vector<std::string_view> NamesOnPath(std::string_view path) {
  std::vector<std::string_view> names;
  while (!path.empty()) {
    const std::string_view name = path.substr(0, path.find('/'));
    if (!name.empty() && name != ".") names.push_back(name);
    path.remove_prefix(std::min(name.size() + 1, path.size()));
  }
  return names;
}

Status ErrorOfStep(int index, const v1::Step& step, const Status& error) {
  return ErrorOfPart("step", index, v1::Step::Kind_Name(step.kind()), step.path(), error);
}

Status ErrorOfCondition(int index, const v1::Condition& condition, const Status& error) {
  return ErrorOfPart("condition", index, v1::Condition::Kind_Name(condition.kind()),
                     condition.path(), error);
}

Status CheckTransaction(const v1::TransactRequest& request) {
  if (request.steps_size() > kMostSteps || request.conditions_size() > kMostSteps) {
    return Status::Error(
        ErrorCode::kTooLarge,
        "a transaction is limited to {0} steps and {0} conditions, but this one has {1} and {2}",
        kMostSteps, request.steps_size(), request.conditions_size());
  }
  if (static_cast<size_t>(request.barriers_size()) > kMostBarriers) {
    return Status::Error(ErrorCode::kTooLarge,
                         "this mount contains more than {} other mount points", kMostBarriers);
  }
  size_t name_count = 0;
  for (int i = 0; i < request.conditions_size(); ++i) {
    const Status checked = CheckCondition(request.conditions(i), name_count);
    if (!checked.ok()) return ErrorOfCondition(i, request.conditions(i), checked);
  }
  ChangedPaths changed;
  for (int i = 0; i < request.steps_size(); ++i) {
    const Status checked = CheckStep(request, request.steps(i), changed, name_count);
    if (!checked.ok()) return ErrorOfStep(i, request.steps(i), checked);
  }
  return HasUnknownBarriers(request.barriers()) ? CheckStaysInDirectory(request) : OkStatus();
}

}  // namespace cairn
