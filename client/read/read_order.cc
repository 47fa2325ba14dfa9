#include "client/read/read_order.h"

#include <sys/stat.h>

#include <algorithm>

namespace cairn::client {

namespace {

// Memory besides the names, including the share of the hash tables.
constexpr size_t kListingBytes = 1024;
constexpr size_t kListedFileBytes = 144;
constexpr size_t kMaxReadersPerListing = 14;
// Empty and cached files are never read, so a sequence survives short gaps.
constexpr uint32_t kMaxSkippedFiles = 8;
// Each consecutive file after the first extends the readahead by this many.
constexpr uint32_t kFilesAheadPerRead = 4;

}  // namespace

void ReadOrder::Sequence::Advance(uint32_t rank) {
  if (rank + 1 == next) return;  // The same file was opened again.
  if (rank == next) {
    length = std::min(length + 1, kMaxFilesAhead);
  } else if (rank > next && rank - next <= kMaxSkippedFiles) {
    length /= 2;
  } else {
    length = requested = 0;
  }
  next = rank + 1;
  requested = std::max(requested, next);
}

void ReadOrder::Listing::Sort() {
  orders[kByName] = orders[kByInode] = orders[kAsListed];
  std::ranges::sort(orders[kByName],
                    [this](uint32_t a, uint32_t b) { return files[a].name < files[b].name; });
  std::ranges::sort(orders[kByInode], {}, [this](uint32_t i) { return files[i].inode.value; });
  for (const Order order : {kByName, kByInode}) {
    for (uint32_t rank = 0; rank < files.size(); ++rank) {
      files[orders[order][rank]].ranks[order] = rank;
    }
  }
}

void ReadOrder::OnListed(InodeId directory, uint64_t cookie, std::span<const DirectoryItem> items) {
  if (cookie == 0) {
    if (const auto old = listings_.find(directory); old != listings_.end()) Drop(old->second);
    listings_[directory] =
        by_use_.insert(by_use_.end(), {.directory = directory, .bytes = kListingBytes});
    bytes_ += kListingBytes;
  }
  const auto found = listings_.find(directory);
  if (found == listings_.end() || found->second->is_complete) return;
  const ListingIterator listing = found->second;
  by_use_.splice(by_use_.end(), by_use_, listing);
  for (const DirectoryItem& item : items) {
    if (listing->bytes >= max_bytes_) break;
    if (item.cookie > listing->last_cookie) Append(listing, item);
    listing->is_complete = item.last;
  }
  while (bytes_ > max_bytes_ && by_use_.size() > 1) Drop(by_use_.begin());
}

void ReadOrder::Append(ListingIterator listing, const DirectoryItem& item) {
  listing->last_cookie = item.cookie;
  if (!S_ISREG(item.attributes.st_mode)) return;
  const InodeId inode(item.attributes.st_ino);
  const auto index = static_cast<uint32_t>(listing->files.size());
  listing->files.push_back({inode, item.name, {index}});
  listing->orders[kAsListed].push_back(index);
  positions_[inode] = {listing, index};
  listing->bytes += kListedFileBytes + item.name.size();
  bytes_ += kListedFileBytes + item.name.size();
}

void ReadOrder::Drop(ListingIterator listing) {
  for (const File& file : listing->files) {
    const auto found = positions_.find(file.inode);
    if (found != positions_.end() && found->second.listing == listing) positions_.erase(found);
  }
  bytes_ -= listing->bytes;
  listings_.erase(listing->directory);
  by_use_.erase(listing);
}

std::vector<ListedFile> ReadOrder::OnRead(uint32_t uid, InodeId inode) {
  const auto found = positions_.find(inode);
  if (found == positions_.end()) return {};
  const auto [listing, index] = found->second;
  by_use_.splice(by_use_.end(), by_use_, listing);
  if (listing->is_complete && listing->orders[kByName].empty()) listing->Sort();
  if (listing->readers.size() >= kMaxReadersPerListing && !listing->readers.contains(uid)) {
    listing->readers.erase(listing->readers.begin());
  }

  std::array<Sequence, kOrders>& sequences = listing->readers[uid];
  Order best = kAsListed;
  for (const Order order : {kAsListed, kByName, kByInode}) {
    if (listing->orders[order].empty()) continue;
    sequences[order].Advance(listing->files[index].ranks[order]);
    if (sequences[order].length > sequences[best].length) best = order;
  }
  Sequence& sequence = sequences[best];
  if (sequence.length < 2) return {};
  const uint32_t ahead = std::min(kMaxFilesAhead, (sequence.length - 1) * kFilesAheadPerRead);
  const size_t end = std::min<size_t>(listing->files.size(), sequence.next + ahead);
  std::vector<ListedFile> wanted;
  for (; sequence.requested < end; ++sequence.requested) {
    const File& file = listing->files[listing->orders[best][sequence.requested]];
    wanted.push_back({listing->directory, file.inode, file.name});
  }
  return wanted;
}

}  // namespace cairn::client
