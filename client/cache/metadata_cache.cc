#include "client/cache/metadata_cache.h"

#include <sys/stat.h>

#include <algorithm>
#include <vector>

#include "common/hash.h"
#include "namespace/runs.h"
#include "namespace/times.h"

namespace cairn::client {

namespace {
// Each of these takes so much memory besides its text, with its share of the hash table.
constexpr size_t kNodeBytes = 192;
constexpr size_t kNameBytes = 96;
constexpr size_t kBarePageBytes = 64;
// Further evicted leases stay until the leader needs their room.
constexpr size_t kMostEvicted = 1U << 18;
// Listing a page costs about as much as several dozen lookups.
constexpr uint32_t kMissesBeforeListing = 8;
// A directory is scanned only if the cache has this much space for each of its entries.
constexpr size_t kCacheBytesPerScannedEntry = 1024;
constexpr Duration kScanPauseAfterRecall = std::chrono::seconds(10);
// A token is valid for an hour, and the file is to be read with it.
constexpr Duration kTokenUsable = std::chrono::minutes(50);
// A read recalls no leases, so cached access times go stale. Entries expire after this time,
// because a program that deletes long-unread files must see the reads of other mounts.
constexpr Duration kReadByOthers = std::chrono::hours(1);
constexpr size_t kMostEvents = 1u << 13;

v1::EntryResponse ParseCached(const std::string& serialized) {
  v1::EntryResponse entry;
  CAIRN_CHECK(entry.ParseFromString(serialized));
  return entry;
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
  const Node* node = FindNode(inode);
  if (node == nullptr && source == ReplyTo::kQuery) return;
  const uint64_t cached = node == nullptr ? 0 : node->version;
  History& history = NoteEvent(inode);
  history.version = std::max({history.version, cached, attributes.version()});
  Erase(inode);
}

bool MetadataCache::IsOutdated(const v1::Attributes& attributes) const {
  const auto history = history_.find(InodeId(attributes.inode()));
  return history != history_.end() && attributes.version() < history->second.version;
}

MetadataCache::Node* MetadataCache::PutLease(uint64_t ticket, const v1::Attributes& attributes,
                                             v1::LeaseMode mode, ReplyTo source) {
  if (ticket < lost_before_) return nullptr;
  const InodeId inode(attributes.inode());
  mode = LeftOf(ticket, inode, mode);
  if (mode == v1::LEASE_NONE) PutWithoutLease(attributes, source);
  if (mode == v1::LEASE_NONE || IsOutdated(attributes)) return nullptr;
  auto [place, fresh] = nodes_.try_emplace(inode);
  if (fresh) {
    place->second = by_use_.insert(by_use_.end(), {.inode = inode});
  } else {
    by_use_.splice(by_use_.end(), by_use_, place->second);
  }
  Node& node = *place->second;
  if (mode == v1::LEASE_WRITE && node.mode != mode) node.writes_since = attributes.version();
  node.mode = mode;
  node.learned = clock_.Now();
  return node.version > attributes.version() ? nullptr : &node;
}

void MetadataCache::Put(uint64_t ticket, const v1::EntryResponse& entry, ReplyTo source) {
  if (!entry.has_attributes()) return;
  Node* node = PutLease(ticket, entry.attributes(), entry.lease(), source);
  if (node == nullptr) return;
  v1::EntryResponse cached = ParseCached(node->entry);
  if (source == ReplyTo::kQuery && !entry.token().empty()) {
    cached.set_token(entry.token());
    node->token_learned = node->learned;
  }
  // A listing leaves out the contents of a small file, and its layout with them.
  const bool knows_more = entry.attributes().version() == node->version &&
                          cached.file().has_layout() && !entry.file().has_layout();
  if (entry.has_file() && !knows_more) {
    // Without a token the next open asks the leader, and gets the contents then.
    const bool omits = cached.token().empty() && !entry.file().inline_data().empty();
    *cached.mutable_file() = omits ? MapWithoutInlineData(entry.file()) : entry.file();
  } else if (entry.attributes().version() > node->version + 1) {
    cached.clear_file();
  }
  *cached.mutable_attributes() = entry.attributes();
  Store(*node, cached);
}

void MetadataCache::Put(uint64_t ticket, const v1::Witness& witness, ReplyTo source) {
  if (!witness.has_attributes()) return;
  Node* node = PutLease(ticket, witness.attributes(), witness.lease(), source);
  if (node == nullptr) return;
  v1::EntryResponse cached = ParseCached(node->entry);
  // More may have changed than the name that this reply reports.
  if (witness.attributes().version() > node->version + 1) cached.clear_file();
  if (witness.attributes().version() != node->version && !cached.file().inline_data().empty()) {
    *cached.mutable_file() = MapWithoutInlineData(cached.file());
  }
  *cached.mutable_attributes() = witness.attributes();
  Store(*node, cached);
}

void MetadataCache::Store(Node& node, const v1::EntryResponse& entry) {
  std::string serialized = entry.SerializeAsString();
  entry_bytes_ = entry_bytes_ - node.entry.size() + serialized.size();
  node.entry.swap(serialized);  // An assignment might keep a larger buffer.
  node.version = entry.attributes().version();
}

void MetadataCache::EvictExcess() {
  // Directories are used all the time, so their names would crowd the files out without a limit.
  // The search passes many files, so it frees enough not to be repeated soon.
  if (name_bytes_ > max_bytes_ / 2) {
    for (auto node = by_use_.begin(); name_bytes_ > max_bytes_ / 8 * 3; ++node) DropNames(*node);
  }
  const auto is_full = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return nodes_.size() * kNodeBytes + entry_bytes_ + name_bytes_ > max_bytes_;
  };
  while (nodes_.size() > 1 && is_full()) {
    const InodeId oldest = by_use_.front().inode;
    if (evicted_.size() < kMostEvicted) evicted_.push_back(oldest);
    Erase(oldest);
  }
}

std::vector<InodeId> MetadataCache::TakeEvicted(size_t least, size_t most) {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> inodes;
  if (evicted_.size() < least) return inodes;
  for (; !evicted_.empty() && inodes.size() < most; evicted_.pop_front()) {
    if (!nodes_.contains(evicted_.front())) inodes.push_back(evicted_.front());
  }
  return inodes;
}

void MetadataCache::Learn(uint64_t ticket, const v1::EntryResponse& entry, ReplyTo source) {
  absl::MutexLock lock(&mu_);
  Put(ticket, entry, source);
  for (const v1::Witness& witness : entry.also()) Put(ticket, witness, source);
  EvictExcess();
}

void MetadataCache::LearnAccessTime(InodeId inode, uint64_t version, const v1::Time& time) {
  absl::MutexLock lock(&mu_);
  Node* node = FindNode(inode);
  if (node == nullptr || node->entry.empty() || node->version != version) return;
  v1::EntryResponse cached = ParseCached(node->entry);
  if (!IsLater(time, cached.attributes().access_time())) return;
  *cached.mutable_attributes()->mutable_access_time() = time;
  Store(*node, cached);
}

void MetadataCache::Learn(uint64_t ticket, const v1::RemovedResponse& removed, ReplyTo source) {
  absl::MutexLock lock(&mu_);
  for (const v1::Witness& witness : removed.also()) Put(ticket, witness, source);
  EvictExcess();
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
  Node* node = FindNode(directory);
  if (node == nullptr) return;
  if (node->names != nullptr && node->names->children.erase(Key(name)) > 0) {
    node->names->bytes -= kNameBytes + name.size();
    name_bytes_ -= kNameBytes + name.size();
  }
  if (node->entry.empty()) return;  // DropEntries has left its version unknown.
  // The reply to a newer change by this mount arrived first, and it may have changed this name.
  if (version < node->version) return;
  AddName(*node, name, child);
  EvictExcess();
}

MetadataCache::NameBeforeChange MetadataCache::BeforeChange(InodeId directory,
                                                            std::string_view name) const {
  absl::MutexLock lock(&mu_);
  NameBeforeChange before{directory, ticket_, std::nullopt, std::nullopt};
  const Node* node = FindFresh(directory);
  if (node == nullptr) return before;
  before.version = node->version;
  before.child = ChildOf(*node, name);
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

// One directory gets half of the room for names, and its further names are not cached.
void MetadataCache::AddName(Node& node, std::string_view name, InodeId child) {
  if (node.names == nullptr) node.names = std::make_unique<Names>();
  if (node.names->bytes >= max_bytes_ / 4) return;
  if (!node.names->children.try_emplace(Key(name), child).second) return;
  node.names->bytes += kNameBytes + name.size();
  name_bytes_ += kNameBytes + name.size();
}

void MetadataCache::AddBarePage(Node& node, const v1::ReadDirectoryResponse& listing) {
  const auto count = static_cast<uint32_t>(listing.entries_size());
  if (count <= kMissesBeforeListing || listing.entries(0).has_entry()) return;
  if (node.names->bytes >= max_bytes_ / 4) return;
  const BarePage page{.first_cookie = listing.entries(0).cookie(), .entries = count};
  const uint64_t last_cookie = listing.entries().rbegin()->cookie();
  if (!node.names->bare_pages.try_emplace(last_cookie, page).second) return;
  node.names->bytes += kBarePageBytes;
  name_bytes_ += kBarePageBytes;
}

std::optional<ListingPage> MetadataCache::NoteMissingInode(InodeId directory,
                                                           std::string_view name) {
  absl::MutexLock lock(&mu_);
  const Node* node = FindNode(directory);
  if (node == nullptr || node->names == nullptr) return std::nullopt;
  const uint64_t cookie = NameHash(name);
  const auto found = node->names->bare_pages.lower_bound(cookie);
  if (found == node->names->bare_pages.end()) return std::nullopt;
  BarePage& page = found->second;
  if (cookie < page.first_cookie || ++page.misses != kMissesBeforeListing) return std::nullopt;
  return ListingPage{std::max<uint64_t>(page.first_cookie, 1) - 1, page.entries};
}

std::optional<ListingPage> MetadataCache::NoteMissingName(InodeId directory) {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(directory);
  if (node == nullptr || node->names == nullptr) return std::nullopt;
  const auto history = history_.find(directory);
  if (history != history_.end() && clock_.Now() < history->second.no_scan_until)
    return std::nullopt;
  return node->names->scan.OnMiss(max_bytes_ / kCacheBytesPerScannedEntry);
}

void MetadataCache::ContinueScan(InodeId directory, const v1::ReadDirectoryResponse& page) {
  absl::MutexLock lock(&mu_);
  const Node* node = FindNode(directory);
  if (node != nullptr && node->names != nullptr) node->names->scan.OnFetched(page);
}

void MetadataCache::Learn(uint64_t ticket, const v1::ReadDirectoryResponse& listing,
                          InodeId directory) {
  absl::MutexLock lock(&mu_);
  Put(ticket, listing.directory(), ReplyTo::kQuery);
  Node* node = FindNode(directory);
  if (node != nullptr && listing.directory().attributes().version() == node->version) {
    for (const v1::DirectoryEntry& item : listing.entries()) {
      AddName(*node, item.name(), InodeId(item.inode()));
    }
    AddBarePage(*node, listing);
  }
  for (const v1::DirectoryEntry& item : listing.entries()) {
    Put(ticket, item.entry(), ReplyTo::kQuery);
  }
  EvictExcess();
}

bool MetadataCache::IsFresh() const {
  return clock_.Now() - renewed_ < timing::kMountLease;
}

MetadataCache::Node* MetadataCache::FindNode(InodeId inode) const {
  const auto found = nodes_.find(inode);
  return found == nodes_.end() ? nullptr : &*found->second;
}

const MetadataCache::Node* MetadataCache::FindFresh(InodeId inode) const {
  const auto found = nodes_.find(inode);
  if (found == nodes_.end() || found->second->entry.empty() || !IsFresh()) return nullptr;
  by_use_.splice(by_use_.end(), by_use_, found->second);
  return &*found->second;
}

std::optional<v1::EntryResponse> MetadataCache::Find(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(inode);
  const BootTime now = clock_.Now();
  if (node == nullptr || now - node->learned >= kReadByOthers) return std::nullopt;
  v1::EntryResponse entry = ParseCached(node->entry);
  if (!entry.has_file() && S_ISREG(entry.attributes().mode())) return std::nullopt;
  if (now - node->token_learned >= kTokenUsable) entry.clear_token();
  return entry;
}

std::optional<v1::Attributes> MetadataCache::FindAttributes(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(inode);
  if (node == nullptr) return std::nullopt;
  return std::move(*ParseCached(node->entry).mutable_attributes());
}

std::optional<InodeId> MetadataCache::ChildOf(const Node& node, std::string_view name) {
  if (node.names == nullptr) return std::nullopt;
  const auto child = node.names->children.find(Key(name));
  return child == node.names->children.end() ? std::nullopt : std::optional(child->second);
}

std::optional<InodeId> MetadataCache::FindName(InodeId directory, std::string_view name) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(directory);
  return node == nullptr ? std::nullopt : ChildOf(*node, name);
}

uint64_t MetadataCache::VersionOf(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindNode(inode);
  return node == nullptr ? 0 : node->version;
}

bool MetadataCache::MayRead(InodeId inode, uint64_t version) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(inode);
  return node != nullptr && node->version <= version;
}

Duration MetadataCache::TimeLeft(InodeId inode, uint64_t version) const {
  absl::MutexLock lock(&mu_);
  const Node* node = FindFresh(inode);
  if (node == nullptr || node->version != version) return Duration::zero();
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
  const Node* node = FindNode(inode);
  return node != nullptr && node->mode == v1::LEASE_WRITE && node->writes_since <= version;
}

bool MetadataCache::IsUnrecalled(uint64_t ticket, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return LeftOf(ticket, inode, v1::LEASE_WRITE) == v1::LEASE_WRITE;
}

void MetadataCache::DropNames(Node& node) {
  if (node.names != nullptr) name_bytes_ -= node.names->bytes;
  node.names.reset();
}

void MetadataCache::Erase(InodeId inode) {
  const auto found = nodes_.find(inode);
  if (found == nodes_.end()) return;
  DropNames(*found->second);
  entry_bytes_ -= found->second->entry.size();
  by_use_.erase(found->second);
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
      if (Node* node = FindNode(inode)) node->mode = std::min(node->mode, keep);
      return;
    }
    history_.at(inode).no_scan_until = clock_.Now() + kScanPauseAfterRecall;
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
    for (const Node& node : by_use_) {
      if (node.mode <= most) forgotten.push_back(node.inode);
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
    for (Node& node : by_use_) {
      Store(node, v1::EntryResponse::default_instance());
      DropNames(node);
    }
  }
  if (kernel_ != nullptr) kernel_->OnAllLeasesLost();
}

}  // namespace cairn::client
