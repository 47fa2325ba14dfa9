#include "metaserver/dashboard/tree_sums.h"

#include <sys/stat.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

// The stack must fit into a message.
constexpr int kMaxWalkDepth = 4096;

class TreeWalk {
 public:
  TreeWalk(const ReadView& view, const v1::SumTreeRequest& request, int max_entries)
      : view_(view), entries_left_(max_entries) {
    *page_.mutable_stack() = request.stack();
  }

  Result<v1::SumTreeResponse> Run() && {
    while (!page_.stack().empty() && entries_left_ > 0) {
      if (page_.stack_size() > kMaxWalkDepth) {
        return Fail(ErrorCode::kTooLarge, "directories are nested deeper than {}", kMaxWalkDepth);
      }
      RETURN_IF_ERROR(Step());
    }
    return std::move(page_);
  }

 private:
  v1::SumTreeResponse::Branch& Branch() {
    const std::string name = page_.stack_size() > 1 ? page_.stack(1).name() : "";
    if (page_.branches().empty() || page_.branches().rbegin()->name() != name) {
      page_.add_branches()->set_name(name);
    }
    return *page_.mutable_branches()->rbegin();
  }

  // Reads the innermost directory up to its next subdirectory, its end, or the end of the page.
  Status Step() {
    v1::WalkPosition& position = *page_.mutable_stack()->rbegin();
    const std::string prefix = schema::DentryPrefix(InodeId(position.directory()));
    std::vector<v1::DentryRecord> files;
    std::optional<v1::DentryRecord> subdirectory;
    const auto visit = [&](std::string_view key, v1::DentryRecord entry) {
      position.set_next(std::string(key.substr(prefix.size())) + '\0');
      if (S_ISDIR(entry.mode())) {
        subdirectory = std::move(entry);
      } else {
        files.push_back(std::move(entry));
      }
      return --entries_left_ > 0 && !subdirectory;
    };
    RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view_, prefix, prefix + position.next(), visit));
    for (const v1::DentryRecord& file : files) RETURN_IF_ERROR(CountFile(file));
    if (subdirectory) {
      v1::WalkPosition& inner = *page_.add_stack();
      inner.set_directory(subdirectory->inode());
      inner.set_name(subdirectory->name());
      Branch().set_directories(Branch().directories() + 1);
    } else if (entries_left_ > 0) {
      page_.mutable_stack()->RemoveLast();
    }
    return OkStatus();
  }

  Status CountFile(const v1::DentryRecord& entry) {
    v1::SumTreeResponse::Branch& branch = Branch();
    if (S_ISREG(entry.mode())) {
      ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(view_, InodeId(entry.inode())));
      if (inode.attributes().links() > 1) {
        v1::SumTreeResponse::LinkedFile& linked = *branch.add_linked();
        linked.set_inode(entry.inode());
        linked.set_bytes(inode.attributes().size());
        return OkStatus();
      }
      branch.set_bytes(branch.bytes() + inode.attributes().size());
    }
    branch.set_files(branch.files() + 1);
    return OkStatus();
  }

  const ReadView& view_;
  int entries_left_;
  v1::SumTreeResponse page_;
};

}  // namespace

Result<v1::SumTreeResponse> SumTree(const ReadView& view, const v1::SumTreeRequest& request,
                                    int max_entries) {
  if (request.stack().empty()) return Fail(ErrorCode::kInvalidArgument, "no directory is named");
  RETURN_IF_ERROR(LoadDirectory(view, InodeId(request.stack(0).directory())));
  return TreeWalk(view, request, max_entries).Run();
}

}  // namespace cairn
