// Predicts which files of a listed directory a user reads next (decision 0066).
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <span>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "client/file_system.h"

namespace cairn::client {

struct ListedFile {
  InodeId directory;
  InodeId inode;
  std::string name;
};

// It recognizes listing order, name order and inode order. The listings are only hints, so nothing
// invalidates them. Thread-compatible.
class ReadOrder {
 public:
  static constexpr uint32_t kMaxFilesAhead = 32;

  // Beyond `max_bytes` it drops the listings that were used least recently.
  explicit ReadOrder(size_t max_bytes) : max_bytes_(max_bytes) {}

  // Adds the page that follows `cookie`. Pages may overlap, and cookie 0 starts a new listing.
  void OnListed(InodeId directory, uint64_t cookie, std::span<const DirectoryItem> items);
  // Returns the files to prefetch, the nearest first. A sequence of reads gets each file once.
  std::vector<ListedFile> OnRead(uint32_t uid, InodeId inode);

 private:
  enum Order { kAsListed, kByName, kByInode, kOrders };

  // One user's progress in one order.
  struct Sequence {
    uint32_t next = 0;       // Rank of the file that would continue it.
    uint32_t length = 0;     // Number of consecutive files that were read.
    uint32_t requested = 0;  // Files below this rank are read or prefetched.

    void Advance(uint32_t rank);
  };
  struct File {
    InodeId inode;
    std::string name;
    std::array<uint32_t, kOrders> ranks{};
  };
  struct Listing {
    InodeId directory;
    uint64_t last_cookie = 0;
    bool is_complete = false;
    size_t bytes = 0;
    std::vector<File> files{};
    // Indexes into `files`. The sorted orders are empty until a complete listing is read from.
    std::array<std::vector<uint32_t>, kOrders> orders{};
    absl::flat_hash_map<uint32_t, std::array<Sequence, kOrders>> readers{};

    void Sort();
  };
  using ListingIterator = std::list<Listing>::iterator;
  struct Position {
    ListingIterator listing;
    uint32_t index = 0;
  };

  void Append(ListingIterator listing, const DirectoryItem& item);
  void Drop(ListingIterator listing);

  const size_t max_bytes_;
  size_t bytes_ = 0;
  std::list<Listing> by_use_;  // The least recently used comes first.
  absl::flat_hash_map<InodeId, ListingIterator> listings_;
  absl::flat_hash_map<InodeId, Position> positions_;  // Of a file with several links, the newest.
};

}  // namespace cairn::client
