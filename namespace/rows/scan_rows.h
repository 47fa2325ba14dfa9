// Scans of the rows whose keys begin with a prefix, in key order.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status.h"
#include "namespace/rows/read_view.h"
#include "namespace/rows/rows.h"

namespace cairn {

// Rows whose key begins with `prefix`, from key `from` on, until `visit` returns false.
template <typename Row, typename Visit>
Status ScanRows(const ReadView& view, std::string_view prefix, std::string_view from,
                const Visit& visit) {
  Status parsed;
  RETURN_IF_ERROR(view.Scan(prefix, from, [&](std::string_view key, std::string_view value) {
    Row row;
    parsed = ParseRow(key, value, row);
    return parsed.ok() && visit(key, std::move(row));
  }));
  return parsed;
}

template <typename Row, typename Visit>
Status ScanRows(const ReadView& view, std::string_view prefix, const Visit& visit) {
  return ScanRows<Row>(view, prefix, prefix, visit);
}

// Calls `visit(key, row)` for all of them.
template <typename Row, typename Visit>
Status VisitRows(const ReadView& view, std::string_view prefix, const Visit& visit) {
  return ScanRows<Row>(view, prefix, [&](std::string_view key, Row&& row) {
    visit(key, std::move(row));
    return true;
  });
}

// Calls `visit(key, bytes)` for all of them.
template <typename Visit>
Status VisitRawRows(const ReadView& view, std::string_view prefix, const Visit& visit) {
  return view.Scan(prefix, prefix, [&](std::string_view key, std::string_view value) {
    visit(key, value);
    return true;
  });
}

// Ends as soon as it has `limit` rows, but not before the first.
template <typename Row>
Result<std::vector<Row>> LoadRows(const ReadView& view, std::string_view prefix,
                                  size_t limit = SIZE_MAX) {
  std::vector<Row> rows;
  RETURN_IF_ERROR(ScanRows<Row>(view, prefix, [&](std::string_view, Row&& row) {
    rows.push_back(std::move(row));
    return rows.size() < limit;
  }));
  return rows;
}

// Returns what `parse` makes of each key.
template <typename Value>
Result<std::vector<Value>> LoadKeys(const ReadView& view, std::string_view prefix,
                                    Value (*parse)(std::string_view)) {
  std::vector<Value> values;
  const auto add = [&](std::string_view key, auto) { values.push_back(parse(key)); };
  RETURN_IF_ERROR(VisitRawRows(view, prefix, add));
  return values;
}

}  // namespace cairn
