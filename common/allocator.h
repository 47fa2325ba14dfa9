// Settings of jemalloc, which the servers and the mount link.
#pragma once

#include <cstddef>

// Null in a sanitized program, which has another allocator.
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old_value, size_t* old_size,
                                     void* value, size_t size);

namespace cairn {

// Starts a thread that returns freed pages to the kernel. Otherwise only later allocations do that,
// and an idle process keeps the memory of its last peak. A child of fork(2) must call this again.
inline void ReleaseFreedMemoryInBackground() {
  if (mallctl == nullptr) return;
  size_t threads = 1;
  bool is_enabled = true;
  mallctl("max_background_threads", nullptr, nullptr, &threads, sizeof(threads));
  mallctl("background_thread", nullptr, nullptr, &is_enabled, sizeof(is_enabled));
}

}  // namespace cairn
