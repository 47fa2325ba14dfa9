// A chunk's open file, and whether all that was written by it is on disk. The kernel tells a failed
// write to descriptors that were open when it failed, and to one more: a file that is closed before
// it was synced may take with it that its bytes never got to the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <utility>

#include "common/file.h"

namespace cairn {

// Numbers the changes of all files of one disk, so that one sync of the disk counts for all of
// them. Thread-safe.
struct DiskChanges {
  std::atomic<uint64_t> last{0};    // that has ended
  std::atomic<uint64_t> synced{0};  // all up to here are on disk
};

// Thread-safe as File is, but only one change at a time.
class WrittenFile final : public File {
 public:
  // `closed_unsynced` hears of the last change, if the file is closed before that was synced.
  WrittenFile(std::unique_ptr<File> below, DiskChanges& disk,
              std::function<void(uint64_t change)> closed_unsynced)
      : below_(std::move(below)), disk_(disk), closed_unsynced_(std::move(closed_unsynced)) {}
  ~WrittenFile() override;

  bool unsynced() const { return changed_ > synced_ && changed_ > disk_.synced; }

  Result<size_t> Read(uint64_t offset, std::span<std::byte> out) override {
    return below_->Read(offset, out);
  }
  std::optional<size_t> ReadCached(uint64_t offset, std::span<std::byte> out) override {
    return below_->ReadCached(offset, out);
  }
  Status Write(uint64_t offset, std::span<const std::byte> data) override;
  Status Sync() override;
  Status Truncate(uint64_t size_bytes) override;
  Status PunchHole(uint64_t offset, uint64_t length) override;
  Status Preallocate(uint64_t size_bytes) override;
  Result<uint64_t> Size() override { return below_->Size(); }
  bool IsHole(uint64_t offset, uint64_t length) override { return below_->IsHole(offset, length); }
  void DropCached(uint64_t offset, uint64_t length) override { below_->DropCached(offset, length); }
  void StartWriteOut(uint64_t offset, uint64_t length) override {
    below_->StartWriteOut(offset, length);
  }

 private:
  Status Changed(Status status);

  const std::unique_ptr<File> below_;
  DiskChanges& disk_;
  const std::function<void(uint64_t)> closed_unsynced_;
  std::atomic<uint64_t> changed_{0};  // the last change of this file
  std::atomic<uint64_t> synced_{0};   // changes of this file up to here are on disk
};

// `mark` is at least `value` from now on.
void RaiseMark(std::atomic<uint64_t>& mark, uint64_t value);

}  // namespace cairn
