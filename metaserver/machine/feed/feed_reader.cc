#include "metaserver/machine/feed/feed_reader.h"

#include <sys/stat.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/node_hash_map.h"
#include "common/cluster_version.h"
#include "common/printable.h"
#include "metaserver/machine/feed/feed_writer.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/directory_table.h"
#include "metaserver/machine/usage/incomplete_links.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "permissions/access.h"

namespace cairn {
namespace {

constexpr size_t kMostReplyBytes = 256u << 10;
// Reading a byte of a block counts as one step, and looking at a directory as some more.
constexpr size_t kMostReadSteps = 4u << 20;
constexpr size_t kStepsPerDirectory = 32;
constexpr size_t kMaxEntriesChecked = 4096;  // For their permissions, in one tree that arrives.
constexpr int kMostKindsAsked = 32;
constexpr size_t kBytesPerChange = 40;
constexpr size_t kMostToldPathBytes = 64u << 10;

Status CheckIsKept(const v1::Books& books, uint64_t after) {
  if (after >= books.feed_floor()) return OkStatus();
  return Status::Error(
      ErrorCode::kRange,
      "changes up to revision {} are no longer kept, and this reader is only at revision {}",
      books.feed_floor(), after);
}

// Visits the blocks that hold revisions above `after`, each with the revision before its first,
// until `visit` returns false. The keys have to follow each other without a gap.
template <typename Visit>
Status ScanFeed(const ReadView& view, const v1::Books& books, uint64_t after, const Visit& visit) {
  bool wants_more = after < books.revision();
  if (!wants_more) return OkStatus();
  v1::FeedBlock block;
  const auto take = [&](std::string_view key, std::string_view row) {
    const uint64_t last = schema::KeyNumber(key.substr(1));
    if (!ParseRow(key, row, block).ok()) return false;
    const uint64_t before = last - static_cast<uint64_t>(block.events_size());
    if (before > after) return false;
    wants_more = visit(block, before, row.size()) && last < books.revision();
    after = last;
    return wants_more;
  };
  RETURN_IF_ERROR(view.Scan(schema::kFeedPrefix, schema::FeedKey(after + 1), take));
  if (!wants_more) return OkStatus();
  return Status::Error(ErrorCode::kCorruption, "the change feed is corrupt after revision {}",
                       after);
}

// rsync, editors and browsers give such names to files that they will rename.
bool IsTemporaryPath(std::string_view path) {
  constexpr std::string_view kSuffixes[] = {".tmp",      ".part",       ".partial",
                                            ".filepart", ".crdownload", "~"};
  return path.starts_with('.') || path.find("/.") != std::string_view::npos ||
         std::ranges::any_of(kSuffixes, [&](auto suffix) {
           return path.ends_with(suffix) ||
                  path.find(std::string(suffix) + "/") != std::string_view::npos;
         });
}

// One reply.
class FeedPage {
 public:
  FeedPage(const ReadView& view, const v1::ReadChangesRequest& request, const FeedScope& scope,
           v1::ReadChangesResponse& response)
      : view_(view), request_(request), scope_(scope), response_(response), present_(view) {}

  // Returns false when the reply is full.
  bool Take(const v1::FeedBlock& block, uint64_t revision, size_t bytes) {
    then_.clear();
    places_.clear();
    for (const v1::FeedEvent& event : block.events()) {
      for (const v1::FeedDirectory& directory : event.directories()) {
        if (!then_.insert_or_assign(directory.rights().inode(), &directory).second) places_.clear();
      }
      if (++revision <= response_.through()) continue;
      response_.set_through(revision);
      Tell(event, block.time());
      if (IsFull()) return false;
    }
    steps_ += bytes;
    return !IsFull();
  }

  void RemoveWithdrawn() {
    auto& changes = *response_.mutable_changes();
    const auto is_withdrawn = [](const v1::Change& each) { return each.kind() == v1::CHANGE_NONE; };
    changes.erase(std::remove_if(changes.begin(), changes.end(), is_withdrawn), changes.end());
  }

 private:
  // Where a directory lies below the one that is watched.
  struct Place {
    std::string prefix;  // It is empty, or ends with a slash.
    bool is_cut = false;
    bool has_moved = false;  // Only set for arrivals.
  };

  bool IsFull() const { return bytes_ >= kMostReplyBytes || steps_ >= kMostReadSteps; }

  // The caller must have had the rights at the time, and still have them.
  bool Allows(const v1::FeedDirectory& then, uint32_t mask) {
    if (IsRoot(request_.caller())) return true;
    steps_ += static_cast<size_t>(request_.caller().groups_size());
    const v1::FeedDirectory* now = present_.Find(InodeId(then.rights().inode()));
    return CheckAccess(then.rights(), request_.caller(), mask).ok() &&
           (now == nullptr || CheckAccess(now->rights(), request_.caller(), mask).ok());
  }

  bool MaySearch(const v1::FeedDirectory& directory) {
    steps_ += kStepsPerDirectory + static_cast<size_t>(request_.caller().groups_size());
    return CheckAccess(directory.rights(), request_.caller(), kMayExecute).ok();
  }

  // Returns whether the directory still keeps the caller from the one that is watched.
  bool IsStillInTheWay(InodeId directory) {
    const v1::FeedDirectory* now = present_.Find(directory);
    if (now == nullptr || MaySearch(*now)) return false;
    const v1::FeedDirectory* below = present_.Find(InodeId(request_.inode()));
    if (below == nullptr) return true;  // It was removed, so its last place is not known.
    for (; below != nullptr; below = present_.Find(InodeId(below->parent()))) {
      steps_ += kStepsPerDirectory;
      if (below->parent() == directory.value) return true;
    }
    return false;
  }

  // A directory that was moved here, or removed, must not tell what it held in a private place.
  bool WasInReach(const v1::FeedDirectory& watched) {
    const v1::FeedDirectory* at = &watched;
    for (size_t left = then_.size(); at->rights().inode() != scope_.top.value; --left) {
      const auto above = then_.find(at->parent());
      if (above == then_.end() || left == 0) return false;
      at = above->second;
      if (MaySearch(*at)) continue;
      if (!scope_.is_vouched || !IsStillInTheWay(InodeId(at->rights().inode()))) return false;
    }
    return true;
  }

  bool HasMoved(const v1::FeedDirectory& then) {
    const v1::FeedDirectory* now = present_.Find(InodeId(then.rights().inode()));
    return now == nullptr || now->parent() != then.parent() || now->name() != then.name();
  }

  std::optional<Place> FindPlace(uint64_t directory) {
    std::vector<const v1::FeedDirectory*> way;
    for (uint64_t at = directory;; at = way.back()->parent()) {
      steps_ += kStepsPerDirectory;
      const auto found = then_.find(at);
      if (found == then_.end() || way.size() == then_.size()) return std::nullopt;
      way.push_back(found->second);
      if (at == request_.inode()) break;
      steps_ += static_cast<size_t>(request_.hidden_directories_size());
      if (std::ranges::count(request_.hidden_directories(), at) > 0) return std::nullopt;
    }
    if (!WasInReach(*way.back())) return std::nullopt;
    Place place;
    for (auto entry = way.rbegin(); entry != way.rend(); ++entry) {
      // A watcher that may not list a directory must not learn the names in it from a path either.
      if (!Allows(**entry, kMayRead | kMayExecute)) return std::nullopt;
      place.is_cut = place.is_cut || place.prefix.size() > kMostToldPathBytes;
      if (entry != way.rbegin() && !place.is_cut) place.prefix.append((*entry)->name()) += '/';
      if (entry != way.rbegin() && response_.reports_arrivals())
        place.has_moved |= HasMoved(**entry);
    }
    steps_ += place.prefix.size();
    return place;
  }

  // Returns null if the caller does not see the names in the directory.
  const Place* PlaceOf(uint64_t directory) {
    const auto [known, is_new] = places_.try_emplace(directory);
    if (is_new) known->second = FindPlace(directory);
    return known->second ? &*known->second : nullptr;
  }

  // An empty file without permissions is the placeholder of tar for a symbolic link.
  bool MayRead(const v1::Attributes& rights, uint64_t size) const {
    if (S_ISDIR(rights.mode()))
      return CheckAccess(rights, request_.caller(), kMayRead | kMayExecute).ok();
    return (size > 0 || (rights.mode() & 0444) != 0) &&
           CheckAccess(rights, request_.caller(), kMayRead).ok();
  }

  bool OpensToCaller(const v1::FeedEvent& event) {
    return event.has_earlier_rights() && !MayRead(event.earlier_rights(), event.size()) &&
           (!S_ISDIR(event.mode()) || PlaceOf(event.inode()) != nullptr);
  }

  // A file that has lost its path since, or is being rewritten, arrives with a later event.
  // `is_other` selects the second inode of an exchange. Returns whether there was an arrival.
  bool TellArrival(const v1::FeedEvent& event, bool is_other, const v1::Time& time,
                   v1::Change change) {
    const uint64_t directory = is_other ? event.old_directory() : event.directory();
    const std::string& name = is_other ? event.old_name() : event.name();
    const Place* place = PlaceOf(directory);
    if (place == nullptr || place->has_moved || IsTemporaryPath(place->prefix + name)) return false;
    SetInode(event, is_other, change);
    steps_ += kStepsPerDirectory;
    const InodeId inode(change.inode());
    const auto entry = LoadEntry(view_, InodeId(directory), name);
    if (!entry || entry->inode() != inode.value) return false;
    const v1::InodeRecord file = LoadInode(view_, inode).value_or(v1::InodeRecord());
    // A writer registers with its first byte, which may come long after its O_TRUNC.
    const bool is_emptied =
        IsRegularFile(file) && file.attributes().size() == 0 && change.size() > 0;
    if (is_emptied || HasWriter(view_, inode).value_or(false)) return false;
    change.set_kind(v1::CHANGE_ARRIVED);
    change.set_path(place->prefix + name);
    change.clear_from();
    if (!event.is_complete() && !is_other && HasArrivedWithTree(change.path())) return false;
    const int told = response_.changes_size();
    AppendIntactParts(file, std::move(change), time);
    return response_.changes_size() > told;
  }

  // `chmod -R` has an event for each entry, which a tree earlier in this reply already covers.
  bool HasArrivedWithTree(const std::string& path) const {
    for (size_t end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1)) {
      if (arrivals_.contains(path.substr(0, end))) return true;
    }
    return false;
  }

  bool HasUnreadable(const v1::InodeRecord& top) {
    if (IsRoot(request_.caller()) || !MayList(top)) return false;
    std::vector<InodeId> directories{InodeId(top.attributes().inode())};
    size_t left = kMaxEntriesChecked;
    bool is_found = false;
    const auto check = [&](std::string_view, const v1::DentryRecord& entry) {
      steps_ += kStepsPerDirectory;
      const auto inode = LoadInode(view_, InodeId(entry.inode())).value_or(v1::InodeRecord());
      if (MayList(inode)) directories.emplace_back(entry.inode());
      is_found = (IsDirectory(inode) || IsRegularFile(inode)) &&
                 !MayRead(inode.attributes(), inode.attributes().size());
      return --left > 0 && !is_found;
    };
    while (!directories.empty() && left > 0 && !is_found && steps_ < 2 * kMostReadSteps) {
      const std::string prefix = schema::DentryPrefix(directories.back());
      directories.pop_back();
      (void)ScanRows<v1::DentryRecord>(view_, prefix, check).ok();
    }
    return is_found;
  }

  // Incomplete and unreadable files arrive when that is fixed, and no later event would report the
  // rest of their tree. A directory with too many entries for one reply arrives whole.
  void AppendIntactParts(const v1::InodeRecord& top, v1::Change change, const v1::Time& time) {
    std::vector<std::pair<v1::InodeRecord, v1::Change>> pending{{top, std::move(change)}};
    for (size_t bytes = 0; !pending.empty();) {
      const auto [inode, part] = std::move(pending.back());
      pending.pop_back();
      if (!MayRead(inode.attributes(), inode.attributes().size())) continue;
      const size_t known = pending.size();
      const auto add = [&, &parent = part](std::string_view, const v1::DentryRecord& entry) {
        AddPart(parent, entry, pending);
        bytes += kBytesPerChange + parent.path().size() + entry.name().size();
        return bytes < kMostReplyBytes;
      };
      if (HasIncomplete(view_, inode) || HasUnreadable(inode)) {
        if (!MayList(inode)) continue;
        const Status listed =
            ScanRows<v1::DentryRecord>(view_, schema::DentryPrefix(InodeId(part.inode())), add);
        if (listed.ok() && bytes < kMostReplyBytes) continue;
        pending.resize(known);
      }
      Append(part, time);
    }
  }

  bool MayList(const v1::InodeRecord& inode) const {
    return IsDirectory(inode) &&
           std::ranges::count(request_.hidden_directories(), inode.attributes().inode()) == 0;
  }

  void AddPart(const v1::Change& parent, const v1::DentryRecord& entry,
               std::vector<std::pair<v1::InodeRecord, v1::Change>>& parts) {
    steps_ += kStepsPerDirectory;
    const InodeId id(entry.inode());
    const Result<v1::InodeRecord> inode = LoadInode(view_, id);
    if (!inode || (!IsDirectory(*inode) && !IsRegularFile(*inode))) return;
    if (IsTemporaryPath(entry.name()) || HasWriter(view_, id).value_or(false)) return;
    v1::Change& part = parts.emplace_back(*inode, parent).second;
    part.set_path(parent.path() + "/" + entry.name());
    part.set_inode(id.value);
    part.set_mode(inode->attributes().mode());
    part.set_size(inode->attributes().size());
  }

  void Tell(const v1::FeedEvent& event, const v1::Time& time) {
    v1::Change change;
    if (TellOfWatched(event, change)) return Append(std::move(change), time);
    if (!TellOfNames(event, change)) return;
    bool has_arrived = false;
    if (response_.reports_arrivals()) {
      if (event.kind() == v1::CHANGE_ABANDONED) WithdrawArrival(change);
      if (event.is_complete() || OpensToCaller(event))
        has_arrived = TellArrival(event, /*is_other=*/false, time, change);
      if ((event.other_mode() & kOtherIsCompleteBit) != 0)
        has_arrived |= TellArrival(event, /*is_other=*/true, time, change);
    }
    if (!has_arrived) Append(std::move(change), time);
  }

  // The file no longer has the contents that arrived earlier in this reply.
  void WithdrawArrival(const v1::Change& later) {
    if (const auto earlier = arrivals_.extract(later.path()))
      response_.mutable_changes(earlier.mapped())->set_kind(v1::CHANGE_NONE);
  }

  void Append(v1::Change change, const v1::Time& time) {
    const auto& only = request_.only();
    if (!only.empty() && std::ranges::find(only, change.kind()) == only.end()) return;
    if (change.kind() == v1::CHANGE_ARRIVED) {
      WithdrawArrival(change);
      arrivals_[change.path()] = response_.changes_size();
    }
    change.set_revision(response_.through());
    *change.mutable_time() = time;
    bytes_ += kBytesPerChange + change.path().size() + change.from().size();
    *response_.add_changes() = std::move(change);
  }

  static void SetInode(const v1::FeedEvent& event, bool is_other, v1::Change& change) {
    change.set_inode(is_other ? event.other_inode() : event.inode());
    change.set_mode(is_other ? event.other_mode() & ~kOtherIsCompleteBit : event.mode());
    change.set_size(is_other ? event.other_size() : event.size());
  }

  // Its own names lie above it, so they are not told.
  bool TellOfWatched(const v1::FeedEvent& event, v1::Change& change) {
    const bool is_other = event.other_inode() == request_.inode();
    if (event.inode() != request_.inode() && !is_other) return false;
    v1::FeedDirectory watched;
    watched.mutable_rights()->set_inode(request_.inode());
    watched.set_parent(event.directory());
    if (!WasInReach(watched)) return false;
    change.set_kind(event.kind() == v1::CHANGE_EXCHANGED ? v1::CHANGE_RENAMED : event.kind());
    if (is_other && event.kind() == v1::CHANGE_RENAMED) change.set_kind(v1::CHANGE_REMOVED);
    change.set_path(".");
    SetInode(event, is_other, change);
    return true;
  }

  bool TellOfNames(const v1::FeedEvent& event, v1::Change& change) {
    const Place* to = PlaceOf(event.directory());
    const Place* from = event.old_directory() == 0 ? nullptr : PlaceOf(event.old_directory());
    if (to == nullptr && from == nullptr) return false;
    const bool is_exchange = event.kind() == v1::CHANGE_EXCHANGED;
    change.set_kind(event.kind());
    change.set_path(to != nullptr ? to->prefix + event.name() : from->prefix + event.old_name());
    change.set_is_cut((to != nullptr && to->is_cut) || (from != nullptr && from->is_cut));
    SetInode(event, /*is_other=*/to == nullptr && is_exchange, change);
    if (to != nullptr && from != nullptr) {
      change.set_from(from->prefix + event.old_name());
    } else if (event.old_directory() != 0) {
      change.set_kind(to != nullptr || is_exchange ? v1::CHANGE_CREATED : v1::CHANGE_REMOVED);
      change.set_is_moved(true);
    }
    return true;
  }

  const ReadView& view_;
  const v1::ReadChangesRequest& request_;
  const FeedScope scope_;
  v1::ReadChangesResponse& response_;
  DirectoryTable present_;
  absl::flat_hash_map<uint64_t, const v1::FeedDirectory*> then_;  // They point into the block.
  absl::node_hash_map<uint64_t, std::optional<Place>> places_;
  absl::flat_hash_map<std::string, int> arrivals_;  // Their positions in the reply.
  size_t bytes_ = 0;
  size_t steps_ = 0;
};

}  // namespace

Result<v1::ReadChangesResponse> ReadFeed(const ReadView& view,
                                         const v1::ReadChangesRequest& request,
                                         const FeedScope& scope) {
  if (request.only_size() > kMostKindsAsked) {
    return Fail(ErrorCode::kInvalidArgument, "too many change types in the filter: {}",
                request.only_size());
  }
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  RETURN_IF_ERROR(CheckHasFeed(state));
  if (!request.cluster_id().empty() && request.cluster_id() != state.cluster_id()) {
    return Fail(ErrorCode::kWrongCluster,
                "the revision belongs to cluster {}, but this is cluster {}",
                Printable(request.cluster_id(), 64), state.cluster_id());
  }
  const Result<v1::InodeRecord> directory = LoadDirectory(view, InodeId(request.inode()));
  if (directory) {
    RETURN_IF_ERROR(CheckAccess(directory->attributes(), request.caller(), kMayRead | kMayExecute));
  } else if (directory.error().code() != ErrorCode::kNotFound) {
    return Fail(directory.error());
  }
  const v1::Books& books = state.books();
  v1::ReadChangesResponse response;
  response.set_through(request.has_after() ? request.after() : books.revision());
  response.set_newest(books.revision());
  response.set_inode(request.inode());
  response.set_cluster_id(state.cluster_id());
  response.set_reports_arrivals(state.cluster_version() >= kSharedHostsClusterVersion &&
                                std::ranges::count(request.only(), v1::CHANGE_ARRIVED) > 0);
  RETURN_IF_ERROR(CheckIsKept(books, response.through()));
  FeedPage page(view, request, scope, response);
  const auto take = [&](const v1::FeedBlock& block, uint64_t before, size_t bytes) {
    return page.Take(block, before, bytes);
  };
  RETURN_IF_ERROR(ScanFeed(view, books, response.through(), take));
  page.RemoveWithdrawn();
  if (!directory && response.changes().empty() && response.through() == books.revision()) {
    return Fail(ErrorCode::kNotFound, "the directory was removed");
  }
  return response;
}

Result<uint64_t> FindChangedDirectories(const ReadView& view, uint64_t after,
                                        absl::flat_hash_set<InodeId>& directories) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  RETURN_IF_ERROR(CheckIsKept(state.books(), after));
  const auto add = [&](const v1::FeedBlock& block, uint64_t, size_t) {
    for (const v1::FeedEvent& event : block.events()) {
      for (const auto& entry : event.directories()) directories.emplace(entry.rights().inode());
      if (S_ISDIR(event.mode())) directories.emplace(event.inode());
      if (S_ISDIR(event.other_mode())) directories.emplace(event.other_inode());
    }
    return true;
  };
  RETURN_IF_ERROR(ScanFeed(view, state.books(), after, add));
  return state.books().revision();
}

}  // namespace cairn
