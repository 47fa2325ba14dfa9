#include "metaserver/reports/overview/tree_sums.h"

#include <sys/stat.h>

#include <string>
#include <utility>

#include "namespace/rows/rows.h"

namespace cairn {
namespace {

class SumPage final : public TreeVisitor {
 public:
  SumPage(const ReadView& view, const v1::SumTreeRequest& request) : view_(view) {
    *page_.mutable_stack() = request.stack();
  }

  Result<v1::SumTreeResponse> Run(int max_entries) && {
    RETURN_IF_ERROR(WalkTree(view_, max_entries, *page_.mutable_stack(), *this));
    return std::move(page_);
  }

  Result<bool> EnterDirectory() override {
    if (page_.stack_size() > kMaxWalkDepth) {
      return Fail(ErrorCode::kTooLarge, "directories are nested deeper than {}", kMaxWalkDepth);
    }
    Branch().set_directories(Branch().directories() + 1);
    return true;
  }

  Status VisitFile(const v1::DentryRecord& entry) override {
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

 private:
  v1::SumTreeResponse::Branch& Branch() {
    const std::string name = page_.stack_size() > 1 ? page_.stack(1).name() : "";
    if (page_.branches().empty() || page_.branches().rbegin()->name() != name) {
      page_.add_branches()->set_name(name);
    }
    return *page_.mutable_branches()->rbegin();
  }

  const ReadView& view_;
  v1::SumTreeResponse page_;
};

}  // namespace

Result<v1::SumTreeResponse> SumTree(const ReadView& view, const v1::SumTreeRequest& request,
                                    int max_entries) {
  return SumPage(view, request).Run(max_entries);
}

}  // namespace cairn
