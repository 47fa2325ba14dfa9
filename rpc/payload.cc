#include "rpc/payload.h"

#include <cstdlib>
#include <cstring>
#include <new>

#include "common/status.h"

namespace cairn {
namespace {

constexpr size_t kPageBytes = 4096;

std::byte* AllocatePages(size_t size_bytes) {
  void* memory = std::aligned_alloc(kPageBytes, (size_bytes + kPageBytes - 1) & ~(kPageBytes - 1));
  if (memory == nullptr) throw std::bad_alloc();
  return static_cast<std::byte*>(memory);
}

}  // namespace

Payload Payload::Allocate(size_t size_bytes) {
  Payload payload;
  if (size_bytes == 0) return payload;
  payload.size_ = size_bytes;
  // jemalloc reuses freed pages without a fault, and gives them back when the process is idle.
  payload.data_ = {AllocatePages(size_bytes), [](std::byte* done) { std::free(done); }};
  return payload;
}

Payload Payload::CopyOf(std::span<const std::byte> data) {
  Payload payload = Allocate(data.size());
  if (!data.empty()) std::memcpy(payload.data_.get(), data.data(), data.size());
  return payload;
}

Payload Payload::CopyOf(std::string_view data) {
  return CopyOf(std::as_bytes(std::span(data.data(), data.size())));
}

Payload Payload::Slice(size_t offset, size_t size_bytes) const {
  CAIRN_CHECK(offset <= size_ && size_bytes <= size_ - offset);
  Payload slice;
  slice.size_ = size_bytes;
  if (size_bytes > 0) slice.data_ = {data_, data_.get() + offset};
  return slice;
}

}  // namespace cairn
