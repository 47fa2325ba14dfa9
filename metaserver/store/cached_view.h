// Remembers the rows that were read from a view, absent ones too. A batch of commands reads most of
// its rows several times, and each read of the store searches all of its levels.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Thread-compatible. `below` must outlive it.
class CachedView final : public ReadView {
 public:
  explicit CachedView(const ReadView& below) : below_(below) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    const auto known = rows_.find(absl::string_view(key.data(), key.size()));
    if (known != rows_.end()) return known->second;
    Result<std::optional<std::string>> value = below_.Get(key);
    if (value && bytes_ < kMaxBytes) {
      bytes_ += kBytesPerRow + key.size() + (*value ? (*value)->size() : 0);
      rows_.emplace(std::string(key), *value);
    }
    return value;
  }
  Status Scan(std::string_view prefix, std::string_view from,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    return below_.Scan(prefix, from, visit);
  }

 private:
  static constexpr size_t kMaxBytes = 32u << 20;  // Further rows are read from below each time.
  static constexpr size_t kBytesPerRow = 96;

  const ReadView& below_;
  mutable absl::flat_hash_map<std::string, std::optional<std::string>> rows_;
  mutable size_t bytes_ = 0;
};

}  // namespace cairn
