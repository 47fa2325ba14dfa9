// Shows the trash below one directory to one caller, who sees only the names that it could list if
// nothing had been removed. Pure.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "cairn/v1/trash.pb.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "metaserver/machine/trash/moved_trash.h"

namespace cairn {

// Thread-compatible. Its arguments must outlive it.
class TrashReader {
 public:
  using Barriers = google::protobuf::RepeatedField<uint64_t>;
  struct Directory {
    InodeId inode;
    v1::Attributes attributes;
    bool is_live = false;
  };

  // The request has `inode`, `caller` and `barriers`.
  template <typename Request>
  TrashReader(const ReadView& view, const Request& request, bool is_of_export = false)
      : view_(view),
        base_(request.inode()),
        caller_(request.caller()),
        barriers_(request.barriers()),
        visibility_(view, caller_, is_of_export) {}

  // Returns at least one of the directories that the path leads to, or has led to. The live one
  // comes first, and then the newest. kNotFound, kAccessDenied and kCrossDevice say why none does.
  Result<std::vector<Directory>> FindDirectories(std::string_view path) const;
  // Follows the path as far as the caller can, and returns whether that is its end.
  std::pair<InodeId, bool> FindLastLiveDirectory(std::string_view path) const;
  bool MayList(const Directory& directory) const;
  const TrashVisibility& visibility() const { return visibility_; }

  // These two return one page. kInvalidArgument: the cursor is none of theirs.
  Result<v1::ListTrashResponse> List(const v1::ListTrashRequest& request, const v1::Time& now);
  // The entries that are to go are added to `erase`.
  Result<v1::EmptyTrashResponse> PlanEmptying(const v1::EmptyTrashRequest& request,
                                              const v1::Time& now, v1::TrashCommand::Erase& erase);

 private:
  // A directory at or below the top.
  struct Place {
    std::string path;  // It is relative to the top, and ends with a slash unless it is empty.
    bool is_live = false;
    bool is_hidden =
        false;  // The path then ends at the first directory that the caller may not list.
  };
  struct Scope {
    v1::ListTrashRequest::Depth depth = v1::ListTrashRequest::TREE;
    std::string_view name;
    v1::ListTrashResponse* gaps = nullptr;  // Receives the gaps, if they are wanted.

    bool Contains(const Place& place) const {
      return name.empty() || place.path.starts_with(std::string(name) + "/");
    }
  };
  using Visit = std::function<void(InodeId directory, const Place& place, const NameInTrash& name)>;

  // Returns the first of the tops.
  Result<Directory> FindTops(std::string_view path, bool with_former);
  std::vector<Directory> FindOriginsOf(InodeId restored) const;
  Result<Scope> FindTreeOrFile(std::string_view path, bool must_exist);
  Status AddDirectories(const Directory& parent, std::string_view name,
                        std::vector<Directory>& found) const;
  const Place* FindPlace(InodeId directory);
  // These two return the cursor of the next page.
  Result<std::string> Walk(const Scope& scope, std::string_view cursor, const Visit& visit);
  Result<std::string> WalkNames(const Scope& scope, InodeId directory, std::string_view from,
                                const Visit& visit);
  // A null place is an unknown one.
  void AddGap(const Scope& scope, const Place* place, v1::TrashGap gap);
  void AddGapsOfDeletion(const Scope& scope, const v1::TrashEntry& entry);
  void AddGapsOfHidden(const Scope& scope, InodeId directory, const Place& place);
  v1::TrashItem Describe(InodeId directory, const Place& place, std::string_view name,
                         const v1::TrashEntry& entry) const;

  const ReadView& view_;
  const InodeId base_;
  const v1::Caller& caller_;
  const Barriers& barriers_;
  const TrashVisibility visibility_;
  std::set<InodeId> tops_;
  std::set<std::string> seen_deletions_;
  absl::node_hash_map<InodeId, std::optional<Place>> places_;
  size_t work_ = 0;  // The page has taken about so many rows.
};

// Returns the directory and the last name of a relative path. The name is empty if it has none.
std::pair<std::string_view, std::string_view> SplitOffLastName(std::string_view path);

}  // namespace cairn
