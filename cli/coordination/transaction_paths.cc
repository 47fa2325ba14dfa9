#include "cli/coordination/transaction_paths.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "cli/files/resolved_path.h"
#include "common/printable.h"

namespace cairn {
namespace {

struct TypedPath {
  std::string* field = nullptr;
  bool is_prefix = false;  // A number completes its last name.
  std::filesystem::path parent{};
  std::string name{};
};

Status ResolveTypedPath(TypedPath& typed) {
  const std::string& text = *typed.field;
  if (text.empty() || text.find('\0') != std::string::npos) {
    return {ErrorCode::kInvalidArgument, "a path is empty or contains a NUL byte"};
  }
  std::error_code error;
  std::filesystem::path path = "." / std::filesystem::path(text);
  const bool has_dots = path.filename() == "." || path.filename() == "..";
  if (has_dots) path = RealPathOf(path, error);
  if (typed.is_prefix && has_dots) path /= "";
  if (!typed.is_prefix && !path.has_filename()) path = path.parent_path();
  if (!error) typed.parent = has_dots ? path.parent_path() : RealPathOf(path.parent_path(), error);
  if (error) return Status::FromErrno(error.value(), Printable(text, /*max_bytes=*/200));
  if (!typed.parent.has_filename()) typed.parent = typed.parent.parent_path();
  typed.name = path.filename().string();
  return OkStatus();
}

bool LiesAtOrBelow(const std::filesystem::path& path, const std::filesystem::path& top) {
  return std::mismatch(top.begin(), top.end(), path.begin(), path.end()).first == top.end();
}

Result<std::filesystem::path> MoveBelowOneDirectory(std::vector<TypedPath> paths) {
  for (TypedPath& path : paths) RETURN_IF_ERROR(ResolveTypedPath(path));
  std::filesystem::path top = paths.front().parent;
  for (const TypedPath& path : paths) {
    while (!LiesAtOrBelow(path.parent, top)) top = top.parent_path();
  }
  std::error_code error;
  const auto is_directory = [&](const std::filesystem::path& real) {
    return std::filesystem::is_directory(real, error) ||
           (error == std::errc::permission_denied &&
            std::filesystem::is_directory(ReachablePathOf(real), error));
  };
  while (top.has_relative_path() && !is_directory(top)) {
    const bool is_missing = !error || error == std::errc::no_such_file_or_directory ||
                            error == std::errc::not_a_directory;
    if (!is_missing) return Fail(Status::FromErrno(error.value(), Printable(top.string())));
    top = top.parent_path();
  }
  for (const TypedPath& path : paths) {
    *path.field = path.name;
    if (path.parent != top)
      *path.field = (path.parent.lexically_relative(top) / path.name).string();
  }
  return top;
}

}  // namespace

Result<std::filesystem::path> MovePathsBelowOneDirectory(v1::TransactRequest& request) {
  std::vector<TypedPath> paths;
  for (v1::Condition& each : *request.mutable_conditions()) paths.push_back({each.mutable_path()});
  for (v1::Step& step : *request.mutable_steps()) {
    paths.push_back({step.mutable_path(), step.is_sequential()});
    if (!step.source().empty()) paths.push_back({step.mutable_source()});
  }
  if (paths.empty()) return Fail(ErrorCode::kInvalidArgument, "the transaction contains no path");
  return MoveBelowOneDirectory(std::move(paths));
}

Result<std::filesystem::path> CommonDirectoryOf(const std::vector<std::string*>& typed) {
  std::vector<TypedPath> paths;
  paths.reserve(typed.size());
  for (std::string* path : typed) paths.push_back({path});
  return MoveBelowOneDirectory(std::move(paths));
}

}  // namespace cairn
