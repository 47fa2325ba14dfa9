#include "metaserver/machine/transactions/freeze_scope.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/barriers.h"
#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/transactions/request_check.h"
#include "namespace/rows/scan_rows.h"
#include "permissions/access.h"

namespace cairn {
namespace {

// Searches one tree. Returns false if each of its two methods needs more than `rows` rows.
class ForeignLinkSearch {
 public:
  ForeignLinkSearch(const ReadView& view, InodeId top, const v1::Caller& caller)
      : view_(view), top_(top), caller_(caller) {}

  Result<bool> Run(size_t rows) {
    const Result<bool> is_finished = ScanAllHardLinks(rows);
    return is_finished == false ? WalkTree(rows) : is_finished;
  }

 private:
  Result<bool> WalkTree(size_t rows) {
    std::vector<InodeId> directories{top_};
    const auto look = [&](std::string_view, const v1::DentryRecord& entry) {
      const InodeId inode(entry.inode());
      S_ISDIR(entry.mode()) ? directories.push_back(inode) : Examine(inode);
      return --rows > 0 && found_.ok();
    };
    while (!directories.empty() && rows > 0) {
      const std::string prefix = schema::DentryPrefix(directories.back());
      directories.pop_back();
      RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view_, prefix, look));
      RETURN_IF_ERROR(found_);
    }
    return rows > 0;
  }

  Result<bool> ScanAllHardLinks(size_t rows) {
    InodeId last;
    const auto look = [&](std::string_view key, std::string_view) {
      const InodeId inode = schema::KeyInode(key);
      if (std::exchange(last, inode) != inode) Examine(inode);
      return --rows > 0 && found_.ok();
    };
    RETURN_IF_ERROR(view_.Scan(schema::kNamePrefix, schema::kNamePrefix, look));
    RETURN_IF_ERROR(found_);
    return rows > 0;
  }

  void Examine(InodeId inode) { found_ = CheckFile(inode); }

  Status CheckFile(InodeId inode) const {
    ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(view_, inode));
    if (IsDirectory(file) || file.attributes().links() < 2) return OkStatus();
    ASSIGN_OR_RETURN(const std::vector<InodeId> parents, FindAllParents(view_, file));
    const auto is_inside = [this](InodeId at) {
      return LiesInTree(view_, at, top_).value_or(false);
    };
    if (std::ranges::all_of(parents, is_inside) || std::ranges::none_of(parents, is_inside))
      return OkStatus();
    uint32_t other = file.attributes().uid();
    // Another user could neither remove such a link nor the directories above it.
    for (const InodeId parent : parents) {
      if (other != caller_.uid() || is_inside(parent)) continue;
      const Result<v1::InodeRecord> directory = LoadDirectory(view_, parent);
      if (directory && directory->attributes().uid() != 0 &&
          !CheckAccess(directory->attributes(), caller_, kMayWrite).ok())
        other = directory->attributes().uid();
    }
    if (other == caller_.uid()) return OkStatus();
    return Status::Error(ErrorCode::kPermission,
                         "a file {} user {} has hard links inside and outside the tree, and would "
                         "be frozen under all its names: replace it with a copy ('find -inum {}')",
                         other == file.attributes().uid() ? "of" : "linked by", other, inode);
  }

  const ReadView& view_;
  const InodeId top_;
  const v1::Caller& caller_;
  Status found_;
};

// The transaction itself reports a path that leads nowhere.
Result<v1::InodeRecord> LoadAtPath(const ReadView& view, const v1::TransactRequest& request,
                                   std::string_view path) {
  ASSIGN_OR_RETURN(v1::InodeRecord at, LoadInode(view, InodeId(request.inode())));
  for (const std::string_view name : NamesOnPath(path)) {
    RETURN_IF_ERROR(CheckAccess(at.attributes(), request.caller(), kMayExecute));
    ASSIGN_OR_RETURN(const auto entry, LoadEntry(view, InodeId(at.attributes().inode()), name));
    ASSIGN_OR_RETURN(at, LoadInode(view, InodeId(entry.inode())));
  }
  return at;
}

Status CheckNoBarrierInside(const ReadView& view, const v1::TransactRequest& request,
                            const v1::InodeRecord& top) {
  if (HasUnknownBarriers(request.barriers()))
    return top.attributes().links() > 2 ? UnknownMountsError(top.name()) : OkStatus();
  const InodeId id(top.attributes().inode());
  for (const uint64_t barrier : request.barriers()) {
    if (barrier != id.value && LiesInTree(view, InodeId(barrier), id).value_or(true)) {
      return {ErrorCode::kCrossDevice, "the directory contains another mount point"};
    }
  }
  return OkStatus();
}

}  // namespace

// What the other steps move or link may end up in the frozen tree too.
Result<bool> CheckFreezes(const ReadView& view, const v1::TransactRequest& request, size_t rows) {
  for (const v1::Step& step : request.steps()) {
    const bool freezes = step.kind() == v1::Step::FREEZE;
    if (!freezes && step.source().empty()) continue;
    const auto top = LoadAtPath(view, request, freezes ? step.path() : step.source());
    if (!top || top->attributes().frozen_top() != 0) continue;
    const bool is_own = IsOwner(top->attributes(), request.caller());
    if (!is_own && !freezes) {
      return Fail(ErrorCode::kPermission,
                  "a transaction that freezes a tree can move only files that the caller owns");
    }
    if (!is_own || !IsDirectory(*top)) continue;
    RETURN_IF_ERROR(CheckNoBarrierInside(view, request, *top));
    if (IsRoot(request.caller())) continue;
    ForeignLinkSearch search(view, InodeId(top->attributes().inode()), request.caller());
    Result<bool> is_finished = search.Run(rows);
    if (is_finished != true) return is_finished;
  }
  return true;
}

Status RecheckForeignLinks(const ReadView& view, InodeId top, const v1::Caller& caller) {
  return internal::StatusOf(ForeignLinkSearch(view, top, caller).Run(kRowsCheckedAtOnce));
}

}  // namespace cairn
