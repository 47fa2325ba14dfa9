#include "client/write/small_writes.h"

#include <algorithm>

#include "common/status.h"

namespace cairn::client {

void SmallWrites::Write(uint64_t offset, std::span<const std::byte> data) {
  const uint64_t end = offset + data.size();
  CAIRN_CHECK(end <= kMaxInlineJournalBytes);
  if (bytes_.size() < end) bytes_.resize(end);
  std::copy_n(reinterpret_cast<const char*>(data.data()), data.size(), bytes_.begin() + offset);
  written_.AddRange(offset, end);
}

void SmallWrites::Add(const SmallWrites& newer) {
  if (empty()) *this = newer;
  for (const auto& [first, end] : newer.written_.runs()) {
    const std::string_view bytes = newer.Bytes(first, end);
    Write(first, std::as_bytes(std::span(bytes)));
  }
}

void SmallWrites::LayOver(std::string& contents) const {
  if (contents.size() < end()) contents.resize(end());
  for (const auto& [first, end] : written_.runs()) {
    contents.replace(first, end - first, Bytes(first, end));
  }
}

}  // namespace cairn::client
