#include "client/cache/metadata_cache.h"

#include <sys/stat.h>

#include <algorithm>
#include <vector>

namespace cairn::client {

namespace {
constexpr size_t kMostNodes = 1u << 17;
constexpr size_t kMostNames = 1u << 19;
constexpr size_t kMostNamesOfOne = kMostNames / 2;  // Further names of a directory are not cached.
// A read recalls no leases, so cached access times go stale. Entries expire after this time,
// because a program that deletes long-unread files must see the reads of other mounts.
constexpr Duration kReadByOthers = std::chrono::hours(1);
constexpr size_t kMostEvents = 1u << 13;

// Omits a map with inline data, as a listing does. Open files keep their own inline data, and the
// other files are too many to cache it for.
v1::FileMap WithoutContents(const v1::FileMap& file) {
  return file.inline_data().empty() ? file : v1::FileMap();
}

// This build of abseil has its own string_view type.
absl::string_view Key(std::string_view name) {
  return {name.data(), name.size()};
}
}  // namespace

uint64_t MetadataCache::Ticket() const {
  absl::MutexLock lock(&mu_);
  return ticket_;
}

v1::LeaseMode MetadataCache::LeftOf(uint64_t ticket, InodeId inode, v1::LeaseMode mode) const {
  if (ticket < unknown_before_) return v1::LEASE_NONE;
  const auto history = history_.find(inode);
  if (history == history_.end()) return mode;
  if (ticket < history->second.to_none) return v1::LEASE_NONE;
  return ticket < history->second.to_read ? std::min(mode, v1::LEASE_READ) : mode;
}

// No recall tells a mount of its own changes. Only their version keeps a late reply from before
// them out of the cache, so that version must outlast the node.
void MetadataCache::PutWithoutLease(const v1::Attributes& attributes, ReplyTo source) {
  const InodeId inode(attributes.inode());
  const auto found = nodes_.find(inode);
  if (found == nodes_.end() && source == ReplyTo::kQuery) return;
  const uint64_t cached = found == nodes_.end() ? 0 : found->second.entry.attributes().version();
  History& history = NoteEvent(inode);
  history.version = std::max({history.version, cached, attributes.version()});
  Erase(inode);
}

bool MetadataCache::IsOutdated(const v1::Attributes& attributes) const {
  const auto history = history_.find(InodeId(attributes.inode()));
  return history != history_.end() && attributes.version() < history->second.version;
}

void MetadataCache::Put(uint64_t ticket, const v1::Attributes& attributes, const v1::FileMap* file,
                        v1::LeaseMode mode, ReplyTo source) {
  if (ticket < lost_before_) return;
  const InodeId inode(attributes.inode());
  mode = LeftOf(ticket, inode, mode);
  if (mode == v1::LEASE_NONE) return PutWithoutLease(attributes, source);
  if (IsOutdated(attributes)) return;
  auto [place, fresh] = nodes_.try_emplace(inode);
  Node& node = place->second;
  if (fresh) {
    node.age = ages_.insert(ages_.end(), inode);
  } else {
    ages_.splice(ages_.end(), ages_, node.age);
  }
  if (mode == v1::LEASE_WRITE && node.mode != mode) node.writes_since = attributes.version();
  node.mode = mode;
  node.learned = clock_.Now();
  const uint64_t known = node.entry.attributes().version();
  if (!fresh && known > attributes.version()) return;
  *node.entry.mutable_attributes() = attributes;
  if (file != nullptr) {
    *node.entry.mutable_file() = WithoutContents(*file);
  } else if (attributes.version() > known + 1) {
    node.entry.clear_file();  // More has changed than the name that this reply reports.
  }
  while (nodes_.size() > kMostNodes || (names_ > kMostNames && nodes_.size() > 1)) {
    Erase(ages_.front());
  }
}

void MetadataCache::Learn(uint64_t ticket, const v1::EntryResponse& entry, ReplyTo source) {
  absl::MutexLock lock(&mu_);
  if (entry.has_attributes()) {
    Put(ticket, entry.attributes(), entry.has_file() ? &entry.file() : nullptr, entry.lease(),
        source);
  }
  for (const v1::Witness& witness : entry.also()) {
    Put(ticket, witness.attributes(), nullptr, witness.lease(), source);
  }
}

void MetadataCache::Learn(uint64_t ticket, const v1::RemovedResponse& removed, ReplyTo source) {
  absl::MutexLock lock(&mu_);
  for (const v1::Witness& witness : removed.also()) {
    if (witness.has_attributes()) {
      Put(ticket, witness.attributes(), nullptr, witness.lease(), source);
    }
  }
  // The inode that lost a name has a new link count, which the reply does not contain.
  if (removed.inode() == 0) return;
  NoteDowngrade(InodeId(removed.inode()), v1::LEASE_NONE);
  Erase(InodeId(removed.inode()));
}

void MetadataCache::Removed(InodeId inode) {
  absl::MutexLock lock(&mu_);
  NoteDowngrade(inode, v1::LEASE_NONE);
  Erase(inode);
}

void MetadataCache::LearnName(InodeId directory, uint64_t version, std::string_view name,
                              InodeId child) {
  absl::MutexLock lock(&mu_);
  const auto found = nodes_.find(directory);
  if (found == nodes_.end()) return;
  Node& node = found->second;
  names_ -= node.names.erase(Key(name));
  if (!node.entry.has_attributes()) return;  // DropEntries has left its version unknown.
  // The reply to a newer change by this mount arrived first, and it may have changed this name.
  if (version < node.entry.attributes().version()) return;
  AddName(node, name, child);
}

MetadataCache::NameBeforeChange MetadataCache::BeforeChange(InodeId directory,
                                                            std::string_view name) const {
  absl::MutexLock lock(&mu_);
  NameBeforeChange before{directory, ticket_, std::nullopt, std::nullopt};
  const Node* node = FindFresh(directory);
  if (node == nullptr) return before;
  before.version = node->entry.attributes().version();
  const auto child = node->names.find(Key(name));
  if (child != node->names.end()) before.child = child->second;
  return before;
}

bool MetadataCache::IsOnlyChange(const NameBeforeChange& before,
                                 const v1::RemovedResponse& reply) const {
  const auto is_next_version = [&](const v1::Witness& witness) {
    return InodeId(witness.attributes().inode()) == before.directory && before.version &&
           witness.attributes().version() == *before.version + 1;
  };
  absl::MutexLock lock(&mu_);
  return LeftOf(before.ticket, before.directory, v1::LEASE_READ) == v1::LEASE_READ &&
         std::any_of(reply.also().begin(), reply.also().end(), is_next_version);
}

void MetadataCache::AddName(Node& node, std::string_view name, InodeId child) {
  if (node.names.size() >= kMostNamesOfOne) return;
  if (node.names.try_emplace(Key(name), child).second) ++names_;
}

void MetadataCache::Learn(uint64_t ticket, const v1::ReadDirectoryResponse& listing,
                          InodeId directory) {
  absl::MutexLock lock(&mu_);
  const v1::Witness& witness = listing.directory();
  if (witness.has_attributes()) {
    Put(ticket, witness.attributes(), nullptr, witness.lease(), ReplyTo::kQuery);
  }
  const auto found = nodes_.find(directory);
  const bool current = found != nodes_.end() &&
                       witness.attributes().version() == found->second.entry.attributes().version();
  for (const v1::DirectoryEntry& item : listing.entries()) {
    if (current) AddName(found->second, item.name(), InodeId(item.inode()));
  }
  for (const v1::DirectoryEntry& item : listing.entries()) {
    const v1::EntryResponse& entry = item.entry();
    if (!entry.has_attributes()) continue;
    Put(ticket, entry.attributes(), entry.has_file() ? &entry.file() : nullptr, entry.lease(),
        ReplyTo::kQuery);
  }
}

bool MetadataCache::IsFresh() const {
  return clock_.Now() - renewed_ < timing::kMountLease;
}

const MetadataCache::Node* MetadataCache::FindFresh(InodeId inode) const {
  const auto found = nodes_.find(inode);
  if (found == nodes_.end() || !found->second.entry.has_attributes() || !IsFresh()) return nullptr;
  return &found->second;
}

std::optional<v1::EntryResponse> MetadataCache::Find(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(inode);
  const bool usable = node != nullptr && clock_.Now() - node->learned < kReadByOthers &&
                      (node->entry.has_file() || !S_ISREG(node->entry.attributes().mode()));
  return usable ? std::optional(node->entry) : std::nullopt;
}

std::optional<v1::Attributes> MetadataCache::FindAttributes(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(inode);
  return node == nullptr ? std::nullopt : std::optional(node->entry.attributes());
}

std::optional<InodeId> MetadataCache::FindName(InodeId directory, std::string_view name) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(directory);
  if (node == nullptr) return std::nullopt;
  const auto child = node->names.find(Key(name));
  return child == node->names.end() ? std::nullopt : std::optional(child->second);
}

bool MetadataCache::MayRead(InodeId inode, uint64_t version) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(inode);
  return node != nullptr && node->entry.attributes().version() <= version;
}

Duration MetadataCache::TimeLeft(InodeId inode, uint64_t version) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(inode);
  if (node == nullptr || node->entry.attributes().version() != version) return Duration::zero();
  return std::max(Duration::zero(), timing::kMountLease - (clock_.Now() - renewed_));
}

Duration MetadataCache::KernelTimeout(InodeId inode, uint64_t version) const {
  if (kernel_ == nullptr || TimeLeft(inode, version) == Duration::zero()) return Duration::zero();
  return kernel_->TrackAttributes(inode) ? TimeLeft(inode, version) : Duration::zero();
}

bool MetadataCache::IsRenewed() const {
  absl::MutexLock lock(&mu_);
  return IsFresh();
}

bool MetadataCache::IsRenewedFor(Duration time) const {
  absl::MutexLock lock(&mu_);
  return clock_.Now() + time - renewed_ < timing::kMountLease;
}

bool MetadataCache::MayWrite(InodeId inode, uint64_t version) const {
  absl::MutexLock lock(&mu_);
  const auto found = nodes_.find(inode);
  return found != nodes_.end() && found->second.mode == v1::LEASE_WRITE &&
         found->second.writes_since <= version;
}

void MetadataCache::DropNames(Node& node) {
  names_ -= node.names.size();
  node.names.clear();
}

void MetadataCache::Erase(InodeId inode) {
  const auto found = nodes_.find(inode);
  if (found == nodes_.end()) return;
  DropNames(found->second);
  ages_.erase(found->second.age);
  nodes_.erase(found);
}

MetadataCache::History& MetadataCache::NoteEvent(InodeId inode) {
  if (events_.size() == kMostEvents) {
    const auto [ticket, oldest] = events_.front();
    events_.pop_front();
    const auto history = history_.find(oldest);
    if (history->second.last_ticket == ticket) history_.erase(history);
    unknown_before_ = std::max(unknown_before_, ticket);
  }
  events_.emplace_back(++ticket_, inode);
  History& history = history_[inode];
  history.last_ticket = ticket_;
  return history;
}

void MetadataCache::NoteDowngrade(InodeId inode, v1::LeaseMode keep) {
  History& history = NoteEvent(inode);
  (keep == v1::LEASE_NONE ? history.to_none : history.to_read) = history.last_ticket;
}

void MetadataCache::Downgrade(InodeId inode, v1::LeaseMode keep) {
  {
    absl::MutexLock lock(&mu_);
    NoteDowngrade(inode, keep);
    if (keep != v1::LEASE_NONE) {
      const auto found = nodes_.find(inode);
      if (found != nodes_.end()) found->second.mode = std::min(found->second.mode, keep);
      return;
    }
    Erase(inode);
  }
  if (kernel_ != nullptr) kernel_->OnLeaseLost(inode);
}

bool MetadataCache::Renew(BootTime sent, uint64_t term) {
  {
    absl::MutexLock lock(&mu_);
    if (term == term_) {
      renewed_ = std::max(renewed_, sent);
      return true;
    }
    term_ = term;
  }
  Forget(v1::LEASE_READ);
  return false;
}

void MetadataCache::Forget(v1::LeaseMode most) {
  {
    absl::MutexLock lock(&mu_);
    unknown_before_ = ++ticket_;
    if (most == v1::LEASE_WRITE) {  // Queued changes are lost, so versions may go back.
      lost_before_ = ticket_;
      for (auto& [inode, history] : history_) history.version = 0;
    }
    renewed_ = {};
    std::vector<InodeId> forgotten;
    for (const auto& [inode, node] : nodes_) {
      if (node.mode <= most) forgotten.push_back(inode);
    }
    for (const InodeId inode : forgotten) Erase(inode);
  }
  if (kernel_ != nullptr) kernel_->OnAllLeasesLost();
}

void MetadataCache::DropReadLeases() {
  Forget(v1::LEASE_READ);
}

void MetadataCache::DropAllLeases() {
  Forget(v1::LEASE_WRITE);
}

void MetadataCache::DropEntries() {
  {
    absl::MutexLock lock(&mu_);
    unknown_before_ = ++ticket_;
    for (auto& [inode, node] : nodes_) {
      node.entry.Clear();
      DropNames(node);
    }
  }
  if (kernel_ != nullptr) kernel_->OnAllLeasesLost();
}

}  // namespace cairn::client
