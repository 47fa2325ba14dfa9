// Records in shared memory that outlive the process which writes them (decision 0073).
//
// The memory is a sequence of blocks, each with a header. Every change takes effect with a single
// store, so the process may die at any instruction.
#pragma once

#include <google/protobuf/message_lite.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "common/descriptor.h"
#include "common/status.h"

namespace cairn {

// A record is one value of a field of some message, and is known by that field and an id. If the
// memory cannot grow, the store becomes unreadable. Thread-safe. Its lock is a leaf.
class RecordStore {
 public:
  static Result<std::unique_ptr<RecordStore>> Create();
  // Merges the records of a process that has died into `message`. Returns kCorruption if any is
  // damaged or missing.
  static Status Load(int descriptor, google::protobuf::MessageLite& message);

  ~RecordStore();
  RecordStore(const RecordStore&) = delete;
  RecordStore& operator=(const RecordStore&) = delete;

  int descriptor() const { return file_.get(); }

  // These two replace an earlier record with that field and id.
  void Put(int field, uint64_t id, const google::protobuf::MessageLite& value);
  void Put(int field, uint64_t id, std::string_view value);
  void Erase(int field, uint64_t id);
  // Returns the zeroed bytes of a record that its owner changes in place, and that has no checksum.
  // They last as long as the store. The result is empty if the memory cannot grow.
  std::span<std::byte> AddInPlace(int field, size_t size);

 private:
  struct Block;

  explicit RecordStore(Descriptor file) : file_(std::move(file)) {}
  void PutBytes(int field, uint64_t id, size_t size, absl::FunctionRef<void(uint8_t*)> fill);
  Block* Allocate(size_t size) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool Grow(size_t least) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Free(Block* block) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Descriptor file_;
  absl::Mutex mu_;
  std::vector<std::span<std::byte>> segments_ ABSL_GUARDED_BY(mu_);
  size_t file_size_ ABSL_GUARDED_BY(mu_) = 0;
  Block* rest_ ABSL_GUARDED_BY(mu_) = nullptr;  // The unused end of the newest segment.
  std::array<std::vector<Block*>, 32> free_ ABSL_GUARDED_BY(mu_);  // By the logarithm of the size.
  absl::flat_hash_map<std::pair<int, uint64_t>, Block*> records_ ABSL_GUARDED_BY(mu_);
  uint32_t last_in_place_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t last_sequence_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn
