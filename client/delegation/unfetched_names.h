// The names of a large directory whose rows the mount lacks, as their hashes. A name whose hash is
// not among them is absent unless the mount has its row (decision 0044).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/container/btree_set.h"

namespace cairn::client {

// The hashes arrive in ascending pages. Thread-compatible.
class UnfetchedNames {
 public:
  // Takes the page that begins at next_page(). `next` is where the one after it begins, if any.
  template <typename Hashes>
  void AddPage(const Hashes& hashes, std::optional<uint64_t> next) {
    for (const uint64_t hash : hashes) hashes_.insert(hashes_.end(), hash);
    next_page_ = next;
  }
  // Returns nullopt when all pages have come.
  std::optional<uint64_t> next_page() const { return next_page_; }

  // Returns the lowest hash from `hash` on for which a row may be missing.
  std::optional<uint64_t> FirstFrom(uint64_t hash) const {
    if (next_page_ && hash >= *next_page_) return hash;
    const auto found = hashes_.lower_bound(hash);
    return found == hashes_.end() ? next_page_ : std::optional(*found);
  }
  // The row of one name with this hash has come. Returns false if none was missing.
  bool Take(uint64_t hash) {
    const auto found = hashes_.find(hash);
    if (found == hashes_.end()) return false;
    hashes_.erase(found);
    return true;
  }

  size_t size() const { return hashes_.size(); }

 private:
  absl::btree_multiset<uint64_t> hashes_;  // Two names may have the same hash.
  std::optional<uint64_t> next_page_ = 0;
};

}  // namespace cairn::client
