// How operations read rows and report changed ones, wherever the rows are kept.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"

namespace cairn {

// The rows at one moment; later writes are not seen. Thread-safe.
class ReadView {
 public:
  virtual ~ReadView() = default;
  // nullopt: no such row. An error is the disk's.
  virtual Result<std::optional<std::string>> Get(std::string_view key) const = 0;
  // Rows with from <= key that begin with `prefix`, in order, until `visit` returns false.
  virtual Status Scan(
      std::string_view prefix, std::string_view from,
      const std::function<bool(std::string_view key, std::string_view value)>& visit) const = 0;
};

// nullopt deletes the row.
using RowChanges = std::map<std::string, std::optional<std::string>, std::less<>>;

}  // namespace cairn
