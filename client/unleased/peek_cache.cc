#include "client/unleased/peek_cache.h"

namespace cairn::client {
namespace {

constexpr size_t kPeekedNameBytes = 200;  // That is a slot of a table which may be half empty.

size_t ChargeFor(const PeekedInode& inode) {
  constexpr size_t kParsedBytes = 900;
  return kParsedBytes + 2 * inode.entry.ByteSizeLong();
}

}  // namespace

void PeekCache::MakeRoom() {
  if (newer_.bytes >= generation_bytes_) older_ = std::exchange(newer_, {});
}

void PeekCache::AddInode(PeekedPtr inode) {
  MakeRoom();
  older_.inodes.erase(inode->id());
  PeekedPtr& place = newer_.inodes[inode->id()];
  if (place != nullptr) newer_.bytes -= ChargeFor(*place);
  newer_.bytes += ChargeFor(*inode);
  place = std::move(inode);
}

void PeekCache::AddName(NameKey key, PeekedName child) {
  MakeRoom();
  older_.names.erase(key);
  const size_t charge = kPeekedNameBytes + key.second.size();
  if (newer_.names.insert_or_assign(std::move(key), std::move(child)).second) {
    newer_.bytes += charge;
  }
}

PeekedPtr PeekCache::Find(InodeId inode) {
  const absl::MutexLock lock(&mu_);
  if (const auto found = newer_.inodes.find(inode); found != newer_.inodes.end()) {
    return found->second;
  }
  const auto old = older_.inodes.extract(inode);
  if (old.empty()) return nullptr;
  AddInode(old.mapped());
  return old.mapped();
}

std::optional<PeekedName> PeekCache::FindName(InodeId parent, std::string_view name) {
  NameKey key(parent, name);
  const absl::MutexLock lock(&mu_);
  if (const auto found = newer_.names.find(key); found != newer_.names.end()) return found->second;
  const auto old = older_.names.extract(key);
  if (old.empty()) return std::nullopt;
  AddName(std::move(key), old.mapped());
  return old.mapped();
}

void PeekCache::Put(PeekedPtr inode) {
  const absl::MutexLock lock(&mu_);
  AddInode(std::move(inode));
}

void PeekCache::PutName(InodeId parent, std::string_view name, PeekedName child) {
  const absl::MutexLock lock(&mu_);
  AddName({parent, std::string(name)}, std::move(child));
}

bool PeekCache::Erase(InodeId inode) {
  const absl::MutexLock lock(&mu_);
  const auto erased = newer_.inodes.extract(inode);
  if (!erased.empty()) newer_.bytes -= ChargeFor(*erased.mapped());
  return older_.inodes.erase(inode) > 0 || !erased.empty();
}

}  // namespace cairn::client
