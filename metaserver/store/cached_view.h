// Remembers the rows that were read from a view, absent ones too. Commands read most of their rows
// several times, and each read of the store searches all of its levels.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Some rows of one state. Thread-compatible.
class RowCache {
 public:
  static constexpr size_t kMostBytesKept = 4u << 20;  // from one state to the next

  Result<std::optional<std::string>> Get(const ReadView& state, std::string_view key) {
    const auto known = rows_.find(absl::string_view(key.data(), key.size()));
    if (known != rows_.end()) return known->second;
    Result<std::optional<std::string>> value = state.Get(key);
    if (value && bytes_ < kMaxBytes) Set(key, *value);
    return value;
  }
  // From now on the rows are those of the state that these changes lead to.
  void Follow(const RowChanges& changes) {
    for (const auto& [key, value] : changes) {
      Set(key, value);
      if (bytes_ > kMostBytesKept) return Clear();
    }
  }
  // The table will fill as far again, and growing it by steps would move each row several times.
  void Clear() {
    const size_t rows = std::min(rows_.size(), kMostBytesKept / kBytesPerRow);
    *this = RowCache();
    rows_.reserve(rows);
  }

 private:
  static constexpr size_t kMaxBytes = 32u << 20;  // Further rows are read from the state each time.
  static constexpr size_t kBytesPerRow = 96;

  void Set(std::string_view key, const std::optional<std::string>& value) {
    bytes_ += kBytesPerRow + key.size() + (value ? value->size() : 0);
    rows_[absl::string_view(key.data(), key.size())] = value;
  }

  absl::flat_hash_map<std::string, std::optional<std::string>> rows_;
  size_t bytes_ = 0;  // It also counts the values that were replaced.
};

// Thread-compatible. `below` and `cache` must outlive it, and be of the same state.
class CachedView final : public ReadView {
 public:
  explicit CachedView(const ReadView& below) : below_(below), cache_(own_cache_) {}
  CachedView(const ReadView& below, RowCache& cache) : below_(below), cache_(cache) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return cache_.Get(below_, key);
  }
  Status Scan(std::string_view prefix, std::string_view from,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    return below_.Scan(prefix, from, visit);
  }

 private:
  const ReadView& below_;
  RowCache own_cache_;
  RowCache& cache_;
};

}  // namespace cairn
