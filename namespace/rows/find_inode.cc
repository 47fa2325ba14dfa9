#include "namespace/rows/find_inode.h"

#include <sys/stat.h>

#include <algorithm>

#include "common/printable.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

constexpr size_t kMaxPathBytes = 4096;

Result<InodeId> FindChild(const ReadView& view, InodeId parent, std::string_view name,
                          std::string_view path) {
  ASSIGN_OR_RETURN(const auto directory, FindInodeRow(view, parent));
  if (!directory) return Fail(ErrorCode::kNotFound, "{} does not exist", Printable(path));
  if (!S_ISDIR(directory->attributes().mode())) {
    return Fail(ErrorCode::kNotDirectory, "a component of {} is not a directory", Printable(path));
  }
  ASSIGN_OR_RETURN(const auto entry,
                   LoadRow<v1::DentryRecord>(view, schema::DentryKey(parent, name)));
  if (!entry) return Fail(ErrorCode::kNotFound, "{} does not exist", Printable(path));
  return InodeId(entry->inode());
}

Result<InodeId> Resolve(const ReadView& view, std::string_view path, std::vector<InodeId>& passed) {
  if (path.empty() || path.front() != '/' || path.size() > kMaxPathBytes) {
    return Fail(ErrorCode::kInvalidArgument, "'{}' is not an absolute path",
                Printable(path, kMaxPathBytes));
  }
  InodeId inode = kRootInode;
  for (std::string_view rest = path; !rest.empty();) {
    const size_t end = std::min(rest.find('/'), rest.size());
    const std::string_view name = rest.substr(0, end);
    if (name == "..") {
      return Fail(ErrorCode::kInvalidArgument, "path {} must not contain '..'", Printable(path));
    }
    if (!name.empty() && name != ".") {
      passed.push_back(inode);
      ASSIGN_OR_RETURN(inode, FindChild(view, inode, name, path));
    }
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return inode;
}

}  // namespace

Result<InodeId> FindInode(const ReadView& view, InodeId inode, std::string_view path) {
  std::vector<InodeId> passed;
  return inode.value != 0 ? inode : Resolve(view, path, passed);
}

std::vector<InodeId> FindInodesOnPath(const ReadView& view, std::string_view path) {
  std::vector<InodeId> passed;
  if (const Result<InodeId> last = Resolve(view, path, passed)) passed.push_back(*last);
  return passed;
}

}  // namespace cairn
