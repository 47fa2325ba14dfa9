#include "fuse_client/directory_nodes.h"

#include <algorithm>

#include "cairn/v1/crash_state.pb.h"
#include "common/await.h"
#include "common/shown_inode.h"

namespace cairn::fuse {

namespace {

constexpr NodeId kAliasBit = NodeId{1} << 63;  // Inode numbers have 63 bits.
constexpr size_t kMaxOldParents = 8;
constexpr size_t kMaxOffersPerThread = 16;
constexpr int kMaxNodeDepth = 4096;
// A retry sends its first requests within this time, but may then wait for a leader.
constexpr Duration kRetryStartTime = std::chrono::seconds(1);
constexpr Duration kOfferLifetime = std::chrono::seconds(60);
constexpr Duration kOfferSweepInterval = std::chrono::milliseconds(100);
constexpr Duration kForgetTimeout = std::chrono::milliseconds(250);

bool IsAlias(NodeId node) {
  return (node & kAliasBit) != 0;
}

bool HasNode(const DirectoryNodes::Nodes& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

}  // namespace

// ---- Nodes ----

InodeId DirectoryNodes::InodeOf(NodeId node) const {
  if (!IsAlias(node)) return InodeId(node);
  const absl::MutexLock lock(&mu_);
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? InodeId() : found->second.inode;
}

DirectoryNodes::Nodes DirectoryNodes::AliasesOf(InodeId inode) const {
  Nodes aliases;
  if (alias_count_ == 0) return aliases;
  const absl::MutexLock lock(&mu_);
  const auto found = by_inode_.find(inode);
  if (found == by_inode_.end()) return aliases;
  for (const NodeId node : found->second) {
    if (IsAlias(node)) aliases.push_back(node);
  }
  return aliases;
}

bool DirectoryNodes::HasSeveralNodes(InodeId inode) const {
  if (alias_count_ == 0) return false;
  const absl::MutexLock lock(&mu_);
  const auto found = by_inode_.find(inode);
  return found != by_inode_.end() && found->second.size() > 1;
}

NodeId DirectoryNodes::AddNode(NodeId id, InodeId inode, const Place& place) {
  Node& node = nodes_[id];
  node.inode = inode;
  node.references = 1;
  SetPlace(id, place);
  by_inode_[inode].push_back(id);
  if (IsAlias(id)) ++alias_count_;
  return id;
}

void DirectoryNodes::Forget(NodeId node, uint64_t references) {
  const absl::MutexLock lock(&mu_);
  const auto found = nodes_.find(node);
  if (found == nodes_.end()) return;
  found->second.references -= std::min(references, found->second.references);
  if (found->second.references > 0) return;
  RemovePlace(node);
  Nodes& of_inode = by_inode_.at(found->second.inode);
  of_inode.erase(std::ranges::find(of_inode, node));
  if (of_inode.empty()) by_inode_.erase(found->second.inode);
  if (IsAlias(node)) --alias_count_;
  nodes_.erase(found);
  Record(node);
}

void DirectoryNodes::SetAttributes(NodeId node, const struct stat& attributes) {
  if (!S_ISDIR(attributes.st_mode)) return;
  const absl::MutexLock lock(&mu_);
  const auto found = nodes_.find(node);
  if (found == nodes_.end()) return;
  found->second.attributes = attributes;
  if (IsAlias(node)) Record(node);
}

std::optional<struct stat> DirectoryNodes::LastAttributes(NodeId node) const {
  const absl::MutexLock lock(&mu_);
  const auto found = nodes_.find(node);
  if (found == nodes_.end() || found->second.attributes.st_mode == 0) return std::nullopt;
  return found->second.attributes;
}

v1::SavedDirectoryNodes::Node DirectoryNodes::Describe(NodeId id) const {
  const Node& node = nodes_.at(id);
  const auto named = by_place_.find(node.place);
  v1::SavedDirectoryNodes::Node saved;
  saved.set_id(id);
  saved.set_inode(node.inode.value);
  saved.set_references(node.references);
  saved.set_attributes(&node.attributes, sizeof(node.attributes));
  saved.set_parent(node.place.first);
  saved.set_name(node.place.second);
  saved.set_owns_name(named != by_place_.end() && named->second == id);
  saved.mutable_old_parents()->Add(node.old_parents.begin(), node.old_parents.end());
  return saved;
}

void DirectoryNodes::Record(NodeId id) {
  constexpr int kField = v1::CrashState::kNodesFieldNumber;
  if (records_ == nullptr) return;
  if (!nodes_.contains(id)) return records_->Erase(kField, id);
  v1::SavedDirectoryNodes::Node record = Describe(id);
  if (!IsAlias(id)) record.clear_attributes();
  records_->Put(kField, id, record);
}

void DirectoryNodes::Save(v1::SavedDirectoryNodes& saved) const {
  const absl::MutexLock lock(&mu_);
  saved.set_last_alias(last_alias_);
  for (const auto& [inode, ids] : by_inode_) {
    for (const NodeId id : ids) *saved.add_nodes() = Describe(id);
  }
}

void DirectoryNodes::Restore(const v1::SavedDirectoryNodes& saved) {
  const absl::MutexLock lock(&mu_);
  last_alias_ = saved.last_alias();
  offers_from_ = clock_.Now() + kRetryStartTime;
  for (const v1::SavedDirectoryNodes::Node& each : saved.nodes()) {
    Node& node = nodes_[each.id()];
    node.inode = InodeId(each.inode());
    node.references = each.references();
    each.attributes().copy(reinterpret_cast<char*>(&node.attributes), sizeof(node.attributes));
    node.place = {each.parent(), each.name()};
    node.old_parents.assign(each.old_parents().begin(), each.old_parents().end());
    if (each.owns_name()) by_place_[node.place] = each.id();
    by_inode_[node.inode].push_back(each.id());
    Record(each.id());
    if (!IsAlias(each.id())) continue;
    ++alias_count_;
    last_alias_ = std::max(last_alias_, each.id() & ~kAliasBit);
  }
}

// ---- Places ----

void DirectoryNodes::RemovePlace(NodeId id) {
  const auto found = by_place_.find(nodes_.at(id).place);
  if (found != by_place_.end() && found->second == id) by_place_.erase(found);
}

void DirectoryNodes::SetPlace(NodeId id, const Place& place) {
  Node& node = nodes_.at(id);
  if (node.place.first != place.first) {
    node.version = ++version_;
    node.renamed_from = 0;
  }
  const bool has_moved = node.place != place;
  if (has_moved) {
    RemovePlace(id);
    node.place = place;
  }
  by_place_[place] = id;
  if (has_moved) Record(id);
}

void DirectoryNodes::Vacate(const Place& place) {
  const absl::MutexLock lock(&mu_);
  by_place_.erase(place);
}

NodeId DirectoryNodes::Find(const Place& place) const {
  const absl::MutexLock lock(&mu_);
  const auto found = by_place_.find(place);
  return found == by_place_.end() ? 0 : found->second;
}

void DirectoryNodes::OnRename(NodeId node, const Place& to) {
  const absl::MutexLock lock(&mu_);
  const auto found = nodes_.find(node);
  if (found == nodes_.end()) return;
  const NodeId from = found->second.place.first;
  SetPlace(node, to);
  found->second.old_parents.clear();
  found->second.renamed_from = from;
  found->second.version = ++version_;
}

void DirectoryNodes::OnRenameRefused(NodeId node, const Place& from) {
  const absl::MutexLock lock(&mu_);
  if (nodes_.contains(node)) SetPlace(node, from);
}

// ---- Lookups ----

DirectoryNodes::Lookup DirectoryNodes::BeginLookup(uint32_t thread, Place place) {
  Lookup lookup{.thread = thread, .place = std::move(place), .version = version_};
  if (!has_callers_) return lookup;
  const absl::MutexLock lock(&mu_);
  const auto caller = callers_.find(thread);
  if (caller == callers_.end()) return lookup;
  std::vector<Offer>& offers = caller->second.offers;
  const auto repeated = std::ranges::find(offers, lookup.place, &Offer::place);
  if (repeated != offers.end()) {
    lookup.is_retry = !Conclude(*repeated);
    offers.erase(repeated);
  }
  const std::optional<Substitute> substitute = std::exchange(caller->second.substitute, {});
  if (!substitute || substitute->place != lookup.place) return lookup;
  const auto is_forgotten = [this, alias = substitute->alias]()
                                ABSL_NO_THREAD_SAFETY_ANALYSIS { return !nodes_.contains(alias); };
  if (AwaitUntil(mu_, is_forgotten, Deadline::After(kForgetTimeout))) {
    lookup.in_place = substitute->offered;
  }
  return lookup;
}

// Within one parent the kernel moves a node without a lock, so any name will do.
NodeId DirectoryNodes::FindInPlace(const Lookup& lookup, const Nodes& nodes) const {
  const auto named = by_place_.find(lookup.place);
  NodeId found = 0;
  for (const NodeId id : nodes) {
    const Node& node = nodes_.at(id);
    const bool is_certain = node.old_parents.empty() || id == lookup.in_place;
    if (!is_certain || node.place.first != lookup.place.first) continue;
    if (named != by_place_.end() && named->second == id) return id;
    found = id;
  }
  return found;
}

DirectoryNodes::Choice DirectoryNodes::Choose(const Lookup& lookup, InodeId directory) {
  const absl::MutexLock lock(&mu_);
  const auto known = by_inode_.find(directory);
  if (known == by_inode_.end()) return {AddNode(directory.value, directory, lookup.place)};
  for (const NodeId id : known->second) {
    // A rename locks the parent, so a lookup that it overtakes only revalidates the old name.
    Node& node = nodes_.at(id);
    if (node.renamed_from != lookup.place.first || node.version <= lookup.version) continue;
    ++node.references;
    return {id};
  }
  if (const NodeId id = FindInPlace(lookup, known->second); id != 0) {
    Node& node = nodes_.at(id);
    ++node.references;
    node.old_parents.clear();
    SetPlace(id, lookup.place);
    return {id};
  }
  const NodeId newest = known->second.back();
  if (MayOffer(lookup, newest)) return MakeOffer(lookup, newest);
  const auto named = by_place_.find(lookup.place);
  const bool was_offered = named != by_place_.end() && named->second == newest;
  const NodeId alias = AddNode(kAliasBit | ++last_alias_, directory, lookup.place);
  if (was_offered) {
    callers_[lookup.thread].substitute = Substitute{alias, newest, lookup.place, clock_.Now()};
    has_callers_ = true;
  }
  return {alias};
}

// ---- Offers ----

bool DirectoryNodes::MayOffer(const Lookup& lookup, NodeId node) const {
  if (lookup.is_retry || nodes_.at(node).old_parents.size() >= kMaxOldParents) return false;
  if (clock_.Now() < offers_from_) return false;
  // It has not moved: the `.snapshots` of several directories lead to it.
  if (nodes_.at(node).inode.value >= shown_inode::kIdsPerSlot) return false;
  // A retry may meet another moved directory before it repeats the lookup that has failed.
  const auto caller = callers_.find(lookup.thread);
  if (caller != callers_.end() && !caller->second.offers.empty()) {
    const Offer& last = caller->second.offers.back();
    const bool is_recent = clock_.Now() - last.sent < kRetryStartTime;
    if (is_recent && last.state == Offer::State::kUnused) return false;
  }
  // The kernel fails with ELOOP, and does not retry, if it has the new parent below the node.
  auto ancestor = nodes_.find(lookup.place.first);
  for (int depth = 0; ancestor != nodes_.end(); ++depth) {
    if (ancestor->first == node || depth == kMaxNodeDepth) return false;
    if (HasNode(ancestor->second.old_parents, node)) return false;
    ancestor = nodes_.find(ancestor->second.place.first);
  }
  return true;
}

DirectoryNodes::Choice DirectoryNodes::MakeOffer(const Lookup& lookup, NodeId id) {
  Node& node = nodes_.at(id);
  ++node.references;
  const NodeId parent = node.place.first;
  if (parent != lookup.place.first && !HasNode(node.old_parents, parent)) {
    node.old_parents.push_back(parent);
  }
  SetPlace(id, lookup.place);
  const BootTime now = clock_.Now();
  Choice choice{id, node.old_parents};
  watched_until_[id] = now + kRetryStartTime;
  for (const NodeId old : node.old_parents) watched_until_[old] = now + kRetryStartTime;

  // Threads outside the mount's PID namespace are all 0, so their requests prove nothing.
  const Offer::State state = lookup.thread == 0 ? Offer::State::kDoubtful : Offer::State::kSent;
  std::vector<Offer>& offers = callers_[lookup.thread].offers;
  offers.push_back({id, node.version, lookup.place, node.old_parents, now, state});
  has_callers_ = true;
  if (offers.size() > kMaxOffersPerThread) {
    Conclude(offers.front());
    offers.erase(offers.begin());
  }
  return choice;
}

bool DirectoryNodes::HasOffer(uint32_t thread) const {
  const absl::MutexLock lock(&mu_);
  return callers_.contains(thread);
}

bool DirectoryNodes::IsWatched(NodeId node) const {
  if (!has_callers_) return false;
  const absl::MutexLock lock(&mu_);
  return watched_until_.contains(node);
}

// A retry also begins with a request for the node if that is the working directory. But it can
// reach the new name from there only through the old parent or a symbolic link.
void DirectoryNodes::OnRequest(uint32_t thread, NodeId node, Step step) {
  if (!has_callers_) return;
  const absl::MutexLock lock(&mu_);
  if (const auto caller = callers_.find(thread); caller != callers_.end()) {
    if (step != Step::kLookup) caller->second.substitute.reset();
    for (Offer& offer : caller->second.offers) {
      if (offer.state == Offer::State::kSent) {
        offer.state = node == offer.node ? Offer::State::kUsed : Offer::State::kUnused;
      } else if (offer.state == Offer::State::kUsed &&
                 (step == Step::kFollowLink || HasNode(offer.old_parents, node))) {
        offer.state = Offer::State::kDoubtful;
      }
      if (step == Step::kResolved) Conclude(offer);
    }
    if (step == Step::kResolved && thread != 0) callers_.erase(caller);
  }
  ExpireOffers();
}

bool DirectoryNodes::Conclude(const Offer& offer) {
  if (offer.state != Offer::State::kUsed) return false;
  const auto node = nodes_.find(offer.node);
  if (node != nodes_.end() && node->second.version == offer.version) {
    node->second.old_parents.clear();
  }
  return true;
}

void DirectoryNodes::ExpireOffers() {
  const BootTime now = clock_.Now();
  if (now - swept_ < kOfferSweepInterval) return;
  swept_ = now;
  for (auto& [thread, caller] : callers_) {
    for (auto offer = caller.offers.begin(); offer != caller.offers.end();) {
      const Duration age = now - offer->sent;
      const bool is_over = age >= kRetryStartTime && (Conclude(*offer) || age >= kOfferLifetime);
      offer = is_over ? caller.offers.erase(offer) : offer + 1;
    }
    if (caller.substitute && now - caller.substitute->sent >= kRetryStartTime) {
      caller.substitute.reset();
    }
  }
  absl::erase_if(callers_, [](const auto& caller) {
    return caller.second.offers.empty() && !caller.second.substitute;
  });
  absl::erase_if(watched_until_, [&](const auto& watched) { return watched.second <= now; });
  has_callers_ = !callers_.empty() || !watched_until_.empty();
}

}  // namespace cairn::fuse
