#include "client/cache/metadata_cache.h"

#include <sys/stat.h>

#include <algorithm>
#include <vector>

namespace cairn::client {

namespace {
constexpr size_t kMostNodes = 1u << 17;
constexpr size_t kMostNames = 1u << 19;
constexpr size_t kMostNamesOfOne = kMostNames / 2;  // others of that directory are asked for
// Nobody is recalled because somebody read a file. Whoever deletes what was not read for days has
// to hear of it, though.
constexpr Duration kReadByOthers = std::chrono::hours(1);
constexpr size_t kMostLowerings = 1u << 13;

// As in a listing: what is open keeps them, and the others are too many.
v1::FileMap WithoutContents(const v1::FileMap& file) {
  return file.inline_data().empty() ? file : v1::FileMap();
}

// abseil has a string_view of its own here.
absl::string_view Key(std::string_view name) {
  return {name.data(), name.size()};
}
}  // namespace

uint64_t MetadataCache::Ticket() const {
  absl::MutexLock lock(&mu_);
  return now_;
}

v1::LeaseMode MetadataCache::LeftOf(uint64_t asked, InodeId inode, v1::LeaseMode mode) const {
  if (asked < unknown_before_) return v1::LEASE_NONE;
  const auto lowered = lowered_.find(inode);
  if (lowered == lowered_.end()) return mode;
  if (asked < lowered->second.to_none) return v1::LEASE_NONE;
  return asked < lowered->second.to_read ? std::min(mode, v1::LEASE_READ) : mode;
}

void MetadataCache::Put(uint64_t asked, const v1::Attributes& attributes, const v1::FileMap* file,
                        v1::LeaseMode mode) {
  const InodeId inode(attributes.inode());
  mode = LeftOf(asked, inode, mode);
  if (mode == v1::LEASE_NONE) return Erase(inode);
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
    node.entry.clear_file();  // more has changed than the name this tells of
  }
  while (nodes_.size() > kMostNodes || (names_ > kMostNames && nodes_.size() > 1)) {
    Erase(ages_.front());
  }
}

void MetadataCache::Learn(uint64_t asked, const v1::EntryResponse& entry) {
  absl::MutexLock lock(&mu_);
  if (entry.has_attributes()) {
    Put(asked, entry.attributes(), entry.has_file() ? &entry.file() : nullptr, entry.lease());
  }
  for (const v1::Witness& witness : entry.also()) {
    Put(asked, witness.attributes(), nullptr, witness.lease());
  }
}

void MetadataCache::Learn(uint64_t asked, const v1::RemovedResponse& removed) {
  absl::MutexLock lock(&mu_);
  for (const v1::Witness& witness : removed.also()) {
    if (witness.has_attributes()) Put(asked, witness.attributes(), nullptr, witness.lease());
  }
  // What lost a name: its link count has changed, and is not told.
  if (removed.inode() == 0) return;
  NoteLowered(InodeId(removed.inode()), v1::LEASE_NONE);
  Erase(InodeId(removed.inode()));
}

void MetadataCache::Removed(InodeId inode) {
  absl::MutexLock lock(&mu_);
  NoteLowered(inode, v1::LEASE_NONE);
  Erase(inode);
}

void MetadataCache::LearnName(InodeId directory, uint64_t version, std::string_view name,
                              InodeId child) {
  absl::MutexLock lock(&mu_);
  const auto found = nodes_.find(directory);
  if (found == nodes_.end()) return;
  Node& node = found->second;
  names_ -= node.names.erase(Key(name));
  // Older than another change of ours that was answered before: that one may have been of the name.
  if (version < node.entry.attributes().version()) return;
  AddName(node, name, child);
}

void MetadataCache::AddName(Node& node, std::string_view name, InodeId child) {
  if (node.names.size() >= kMostNamesOfOne) return;
  if (node.names.try_emplace(Key(name), child).second) ++names_;
}

void MetadataCache::Learn(uint64_t asked, const v1::ReadDirectoryResponse& listing,
                          InodeId directory) {
  absl::MutexLock lock(&mu_);
  const v1::Witness& witness = listing.directory();
  if (witness.has_attributes()) Put(asked, witness.attributes(), nullptr, witness.lease());
  const auto found = nodes_.find(directory);
  const bool current = found != nodes_.end() &&
                       witness.attributes().version() == found->second.entry.attributes().version();
  for (const v1::DirectoryEntry& item : listing.entries()) {
    if (current) AddName(found->second, item.name(), InodeId(item.inode()));
  }
  for (const v1::DirectoryEntry& item : listing.entries()) {
    const v1::EntryResponse& entry = item.entry();
    if (!entry.has_attributes()) continue;
    Put(asked, entry.attributes(), entry.has_file() ? &entry.file() : nullptr, entry.lease());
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
  const bool tells = node != nullptr && clock_.Now() - node->learned < kReadByOthers &&
                     (node->entry.has_file() || !S_ISREG(node->entry.attributes().mode()));
  return tells ? std::optional(node->entry) : std::nullopt;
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

void MetadataCache::NoteLowered(InodeId inode, v1::LeaseMode keep) {
  Lowering& lowering = lowered_[inode];
  (keep == v1::LEASE_NONE ? lowering.to_none : lowering.to_read) = ++now_;
  lowerings_.emplace_back(now_, inode);
  if (lowerings_.size() <= kMostLowerings) return;
  const auto [at, oldest] = lowerings_.front();
  lowerings_.pop_front();
  const auto last = lowered_.find(oldest);
  if (std::max(last->second.to_none, last->second.to_read) == at) lowered_.erase(last);
  unknown_before_ = std::max(unknown_before_, at);
}

void MetadataCache::Downgrade(InodeId inode, v1::LeaseMode keep) {
  {
    absl::MutexLock lock(&mu_);
    NoteLowered(inode, keep);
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
    unknown_before_ = ++now_;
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
    unknown_before_ = ++now_;
    for (auto& [inode, node] : nodes_) {
      node.entry.Clear();
      DropNames(node);
    }
  }
  if (kernel_ != nullptr) kernel_->OnAllLeasesLost();
}

}  // namespace cairn::client
