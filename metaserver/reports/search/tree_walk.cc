#include "metaserver/reports/search/tree_walk.h"

#include <sys/stat.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

constexpr int kEntriesPerScan = 128;

// Reads up to the next subdirectory, which is then the last entry.
Result<std::vector<v1::DentryRecord>> ReadNextEntries(const ReadView& view, int most,
                                                      v1::WalkPosition& position) {
  const std::string prefix = schema::DentryPrefix(InodeId(position.directory()));
  std::vector<v1::DentryRecord> entries;
  const auto visit = [&](std::string_view key, v1::DentryRecord entry) {
    position.set_next(std::string(key.substr(prefix.size())) + '\0');
    entries.push_back(std::move(entry));
    return std::ssize(entries) < most && !S_ISDIR(entries.back().mode());
  };
  RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view, prefix, prefix + position.next(), visit));
  return entries;
}

Status VisitEntry(const v1::DentryRecord& entry, WalkStack& stack, TreeVisitor& visitor) {
  if (!S_ISDIR(entry.mode())) return visitor.VisitFile(entry);
  v1::WalkPosition& inner = *stack.Add();
  inner.set_directory(entry.inode());
  inner.set_name(entry.name());
  ASSIGN_OR_RETURN(const bool enters, visitor.EnterDirectory());
  if (!enters) stack.RemoveLast();
  return OkStatus();
}

}  // namespace

Status WalkTree(const ReadView& view, int max_entries, WalkStack& stack, TreeVisitor& visitor) {
  if (stack.empty()) return Status(ErrorCode::kInvalidArgument, "no directory specified");
  RETURN_IF_ERROR(LoadDirectory(view, InodeId(stack.Get(0).directory())));
  for (int left = max_entries; !stack.empty() && left > 0 && !visitor.IsFull();) {
    const int most = std::min(left, kEntriesPerScan);
    ASSIGN_OR_RETURN(const auto entries, ReadNextEntries(view, most, *stack.rbegin()));
    for (const v1::DentryRecord& entry : entries) {
      RETURN_IF_ERROR(VisitEntry(entry, stack, visitor));
    }
    const auto count = static_cast<int>(entries.size());
    const bool met_directory = count > 0 && S_ISDIR(entries.back().mode());
    if (count < most && !met_directory) stack.RemoveLast();
    left -= count;
  }
  return OkStatus();
}

}  // namespace cairn
