#include "client/read/directory_readahead.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "client/open_file.h"
#include "client/read/immutable_file.h"
#include "common/await.h"
#include "namespace/pools.h"

namespace cairn::client {

namespace {

constexpr int kPrefetchThreads = 8;  // They wait for metadata, but not for chunks.
constexpr size_t kMaxPrefetchedFiles = 256;
constexpr uint64_t kMaxPrefetchedFileBytes = 256U << 10;
// From the time a prefetch is planned. No program waits longer for its metadata.
constexpr Duration kPrefetchMetadataTimeout = std::chrono::seconds(1);
constexpr Duration kPrefetchReadTimeout = std::chrono::seconds(5);
constexpr Duration kPrefetchLifetime = std::chrono::seconds(30);

Deadline MetadataDeadline(BootTime planned) {
  return Deadline::After(kPrefetchMetadataTimeout - (SystemClock().Now() - planned));
}

}  // namespace

DirectoryReadahead::DirectoryReadahead(const ReadContext& context, size_t listing_bytes,
                                       FindTarget find_target)
    : context_(context),
      find_target_(std::move(find_target)),
      order_(listing_bytes),
      pool_("client-ahead", kPrefetchThreads) {}

void DirectoryReadahead::OnListed(InodeId directory, uint64_t cookie,
                                  std::span<const DirectoryItem> items) {
  if (context_.fixed_readahead_bytes == 0U) return;
  const absl::MutexLock lock(&mu_);
  order_.OnListed(directory, cookie, items);
}

void DirectoryReadahead::AwaitMetadata(InodeId inode) {
  PrefetchPtr prefetch;
  {
    const absl::MutexLock lock(&mu_);
    const auto found = prefetches_.find(inode);
    if (found == prefetches_.end()) return;
    prefetch = found->second;
  }
  AwaitUntil(prefetch->requested, MetadataDeadline(prefetch->planned));
}

void DirectoryReadahead::OnFirstRead(const Identity& who, const OpenFile& file, FileReader& reader,
                                     const std::function<bool(uint64_t)>& has_version) {
  if ((file.flags & O_DIRECT) != 0) return;
  PrefetchPtr own;
  std::vector<ListedFile> following;
  {
    const absl::MutexLock lock(&mu_);
    if (auto found = prefetches_.extract(file.inode)) own = std::move(found.mapped());
    following = order_.OnRead(who.uid, file.inode);
  }
  for (ListedFile& listed : following) {
    const std::weak_ptr<Prefetch> added = Add(listed.inode);
    pool_.Submit([this, who, listed = std::move(listed), added] {
      const PrefetchPtr prefetch = added.lock();
      if (prefetch == nullptr) return;
      Request(who, listed, *prefetch);
      prefetch->requested.Notify();
    });
  }
  if (own == nullptr || !own->requested.HasBeenNotified() || own->window == nullptr) return;
  reader.Adopt(own->window, [&] { return own->is_current() && has_version(own->version); });
}

DirectoryReadahead::PrefetchPtr DirectoryReadahead::Add(InodeId inode) {
  const absl::MutexLock lock(&mu_);
  if (prefetches_.contains(inode)) return nullptr;
  if (prefetches_.size() >= kMaxPrefetchedFiles) {
    const auto is_older = [](const auto& a, const auto& b) {
      return a.second->planned < b.second->planned;
    };
    prefetches_.erase(std::min_element(prefetches_.begin(), prefetches_.end(), is_older));
  }
  auto prefetch = std::make_shared<Prefetch>();
  prefetch->planned = SystemClock().Now();
  prefetches_[inode] = prefetch;
  return prefetch;
}

void DirectoryReadahead::Request(const Identity& who, const ListedFile& listed,
                                 Prefetch& prefetch) const {
  const Deadline deadline = MetadataDeadline(prefetch.planned);
  if (deadline.Passed()) return;
  std::optional<PrefetchTarget> target = find_target_(who, listed, deadline);
  if (!target || target->entry.attributes().size() > kMaxPrefetchedFileBytes) return;
  if (!IsChunkSize(target->entry.file().layout().chunk_size())) return;
  ImmutableFile file(context_, target->entry, target->session, target->quiet_since);
  prefetch.window = file.reader().PrefetchFirstWindow(Deadline::After(kPrefetchReadTimeout));
  prefetch.version = file.version();
  prefetch.is_current = std::move(target->is_current);
}

void DirectoryReadahead::DropUnused() {
  const BootTime now = SystemClock().Now();
  const absl::MutexLock lock(&mu_);
  absl::erase_if(prefetches_,
                 [now](const auto& one) { return now - one.second->planned > kPrefetchLifetime; });
}

}  // namespace cairn::client
