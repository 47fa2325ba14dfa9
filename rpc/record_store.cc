#include "rpc/record_store.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <bit>
#include <cerrno>
#include <cstring>
#include <map>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "common/crc32c.h"
#include "common/logging.h"

namespace cairn {

struct RecordStore::Block {
  std::atomic<uint32_t> capacity;  // With the header. It is 0 in a segment that was never used.
  std::atomic<uint16_t> field;     // It is 0 while the block is free.
  uint8_t is_in_place;             // Damaged memory could hold no valid bool.
  uint8_t lacks_records;           // Only the first block has this.
  uint32_t size;
  uint32_t crc;
  uint64_t id;
  uint64_t sequence;  // A record that was being replaced is there twice.

  uint8_t* bytes() { return reinterpret_cast<uint8_t*>(this + 1); }
  uint32_t ComputeCrc(int of_field) {
    const std::array<uint64_t, 3> key{static_cast<uint64_t>(of_field), id, sequence};
    return Crc32c(bytes(), size, Crc32c(key.data(), sizeof(key)));
  }
};

namespace {

constexpr size_t kSmallestRecordBlock = 64;
constexpr size_t kLargestRecordBlock = size_t{1} << 30;
constexpr size_t kRecordSegmentBytes = size_t{256} << 10;

Status DamagedRecords(std::string_view what) {
  return Status::Error(ErrorCode::kCorruption, "the state of the crashed mount is damaged: {}",
                       what);
}

void AppendField(int field, std::string_view value, std::string& message) {
  constexpr uint32_t kLengthDelimited = 2;
  google::protobuf::io::StringOutputStream stream(&message);
  google::protobuf::io::CodedOutputStream coded(&stream);
  coded.WriteTag((static_cast<uint32_t>(field) << 3) | kLengthDelimited);
  coded.WriteVarint64(value.size());
  coded.WriteRaw(value.data(), static_cast<int>(value.size()));
}

}  // namespace

Result<std::unique_ptr<RecordStore>> RecordStore::Create() {
  Descriptor file(::memfd_create("cairn-state", MFD_CLOEXEC));
  if (!file.is_open()) return Fail(Status::FromErrno(errno, "cannot create shared memory"));
  std::unique_ptr<RecordStore> store(new RecordStore(std::move(file)));
  const absl::MutexLock lock(&store->mu_);
  if (!store->Grow(0)) return Fail(Status::FromErrno(errno, "cannot allocate shared memory"));
  return store;
}

RecordStore::~RecordStore() {
  for (const std::span<std::byte> segment : segments_) ::munmap(segment.data(), segment.size());
}

Status RecordStore::Load(int descriptor, google::protobuf::MessageLite& message) {
  struct stat file{};
  if (::fstat(descriptor, &file) != 0) return Status::FromErrno(errno, "the mount's state");
  const auto size = static_cast<size_t>(file.st_size);
  if (size < sizeof(Block)) return DamagedRecords("it is empty");
  void* const memory = ::mmap(nullptr, size, PROT_READ, MAP_SHARED, descriptor, 0);
  if (memory == MAP_FAILED) return Status::FromErrno(errno, "cannot map the mount's state");
  const absl::Cleanup unmap = [&] { ::munmap(memory, size); };
  if (static_cast<Block*>(memory)->lacks_records != 0)
    return DamagedRecords("it ran out of memory");
  std::map<std::pair<int, uint64_t>, Block*> newest;
  for (size_t offset = 0; offset + sizeof(Block) <= size;) {
    auto* block = reinterpret_cast<Block*>(static_cast<std::byte*>(memory) + offset);
    const size_t capacity = block->capacity;
    const auto is_zero = [](uint8_t byte) { return byte == 0; };
    if (capacity == 0 && std::all_of(block->bytes(), static_cast<uint8_t*>(memory) + size, is_zero))
      break;
    if (capacity == 0 || capacity % kSmallestRecordBlock != 0 || capacity > size - offset)
      return DamagedRecords("a block has an invalid size");
    offset += capacity;
    if (block->field == 0) continue;
    if (block->size > capacity - sizeof(Block) ||
        (block->is_in_place == 0 && block->crc != block->ComputeCrc(block->field))) {
      return DamagedRecords("a record has a wrong checksum");
    }
    Block*& known = newest[{block->field, block->id}];
    if (known == nullptr || known->sequence < block->sequence) known = block;
  }
  for (const auto& [key, block] : newest) {
    std::string field;
    AppendField(key.first, {reinterpret_cast<const char*>(block->bytes()), block->size}, field);
    if (!message.MergeFromString(field)) return DamagedRecords("a record cannot be parsed");
  }
  return OkStatus();
}

// A file that grew beyond RLIMIT_FSIZE would bring a fatal signal.
bool RecordStore::Grow(size_t least) {
  const size_t size = std::max({kRecordSegmentBytes, 2 * least, std::bit_floor(file_size_ / 4)});
  rlimit limit{};
  errno = EFBIG;
  if (::getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur < file_size_ + size) return false;
  if (size > UINT32_MAX || ::ftruncate(file_.get(), static_cast<off_t>(file_size_ + size)) != 0)
    return false;
  void* const memory = ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, file_.get(),
                              static_cast<off_t>(file_size_));
  if (memory == MAP_FAILED) return false;
  file_size_ += size;
  segments_.emplace_back(static_cast<std::byte*>(memory), size);
  rest_ = static_cast<Block*>(memory);
  rest_->capacity = static_cast<uint32_t>(size);
  return true;
}

RecordStore::Block* RecordStore::Allocate(size_t size) {
  const size_t capacity = std::max(kSmallestRecordBlock, std::bit_ceil(size + sizeof(Block)));
  const bool is_possible = capacity <= kLargestRecordBlock;
  if (is_possible && !free_[std::bit_width(capacity)].empty()) {
    std::vector<Block*>& unused = free_[std::bit_width(capacity)];
    Block* const block = unused.back();
    unused.pop_back();
    return block;
  }
  if (!is_possible || (rest_->capacity <= capacity && !Grow(capacity))) {
    auto* first = reinterpret_cast<Block*>(segments_.front().data());
    if (std::exchange(first->lacks_records, 1) == 0)
      LOG_ERROR("out of shared memory, so this mount will not survive a crash");
    return nullptr;
  }
  Block* const block = rest_;
  rest_ = reinterpret_cast<Block*>(reinterpret_cast<std::byte*>(block) + capacity);
  rest_->capacity = block->capacity - static_cast<uint32_t>(capacity);
  block->capacity = static_cast<uint32_t>(capacity);
  return block;
}

void RecordStore::Free(Block* block) {
  block->field.store(0, std::memory_order_release);
  free_[std::bit_width(block->capacity.load())].push_back(block);
}

void RecordStore::PutBytes(int field, uint64_t id, size_t size,
                           absl::FunctionRef<void(uint8_t*)> fill) {
  const absl::MutexLock lock(&mu_);
  Block* const block = Allocate(size);
  if (block == nullptr) return;
  fill(block->bytes());
  block->size = static_cast<uint32_t>(size);
  block->id = id;
  block->sequence = ++last_sequence_;
  block->crc = block->ComputeCrc(field);
  block->field.store(static_cast<uint16_t>(field), std::memory_order_release);
  if (Block* const replaced = std::exchange(records_[{field, id}], block)) Free(replaced);
}

void RecordStore::Put(int field, uint64_t id, const google::protobuf::MessageLite& value) {
  PutBytes(field, id, value.ByteSizeLong(),
           [&value](uint8_t* bytes) { value.SerializeWithCachedSizesToArray(bytes); });
}

void RecordStore::Put(int field, uint64_t id, std::string_view value) {
  PutBytes(field, id, value.size(), [value](uint8_t* bytes) { std::ranges::copy(value, bytes); });
}

void RecordStore::Erase(int field, uint64_t id) {
  const absl::MutexLock lock(&mu_);
  if (const auto record = records_.extract(std::pair(field, id))) Free(record.mapped());
}

std::span<std::byte> RecordStore::AddInPlace(int field, size_t size) {
  const absl::MutexLock lock(&mu_);
  Block* const block = Allocate(size);
  if (block == nullptr) return {};
  std::memset(block->bytes(), 0, size);
  block->is_in_place = 1;
  block->size = static_cast<uint32_t>(size);
  block->id = ++last_in_place_;
  block->field.store(static_cast<uint16_t>(field), std::memory_order_release);
  return {reinterpret_cast<std::byte*>(block->bytes()), size};
}

}  // namespace cairn
