#include "chunkserver/store/salvage.h"

#include <algorithm>
#include <memory>
#include <span>
#include <vector>

#include "common/file_presence.h"
#include "common/logging.h"

namespace cairn {
namespace {

// Holes stay holes.
Status CopySparsely(File& from, File& to) {
  std::vector<std::byte> buffer(size_t{16} * kBlockSize);
  ASSIGN_OR_RETURN(const uint64_t size_bytes, from.Size());
  for (uint64_t offset = 0; offset < size_bytes; offset += buffer.size()) {
    ASSIGN_OR_RETURN(const size_t length, from.Read(offset, buffer));
    const std::span<const std::byte> piece(buffer.data(), length);
    const auto is_zero = [](std::byte byte) { return byte == std::byte{0}; };
    if (std::all_of(piece.begin(), piece.end(), is_zero)) continue;
    RETURN_IF_ERROR(to.Write(offset, piece));
  }
  return to.Truncate(size_bytes);
}

Result<bool> HaveSameBytes(File& one, File& other) {
  ASSIGN_OR_RETURN(const uint64_t size_bytes, one.Size());
  ASSIGN_OR_RETURN(const uint64_t other_size_bytes, other.Size());
  if (size_bytes != other_size_bytes) return false;
  std::vector<std::byte> ours(size_t{16} * kBlockSize);
  std::vector<std::byte> theirs(ours.size());
  for (uint64_t offset = 0; offset < size_bytes; offset += ours.size()) {
    RETURN_IF_ERROR(one.Read(offset, ours));
    RETURN_IF_ERROR(other.Read(offset, theirs));
    if (ours != theirs) return false;
  }
  return true;
}

std::string SalvageFolder(const ChunkStoreOptions& options) {
  return options.directory + "/salvaged";
}

}  // namespace

SalvagedFiles::SalvagedFiles(const ChunkStoreOptions& options)
    : files_(*options.files), folder_(SalvageFolder(options)) {}

Status SalvagedFiles::Load() {
  if (!files_.Exists(folder_)) return OkStatus();
  const Result<std::vector<std::string>> names = files_.List(folder_);
  if (!names.has_value() && names.error().code() == ErrorCode::kNotFound) return OkStatus();
  RETURN_IF_ERROR(names);
  for (const std::string& name : *names) {
    if (const std::optional<AsideFile> saved = ParseAsideFileName(name)) names_.push_back(*saved);
  }
  std::ranges::sort(names_, {}, &AsideFile::id);
  return OkStatus();
}

std::vector<std::string> SalvagedFiles::PathsOf(ChunkId id) const {
  std::vector<std::string> paths;
  for (auto name = std::ranges::lower_bound(names_, id, {}, &AsideFile::id);
       name != names_.end() && name->id == id; ++name) {
    paths.push_back(folder_ + "/" + AsideFileName(*name));
  }
  return paths;
}

Result<bool> SalvagedFiles::Has(ChunkId id) const {
  for (const std::string& path : PathsOf(id)) {
    ASSIGN_OR_RETURN(const bool is_there, HasFile(files_, path));
    if (is_there) return true;
  }
  return false;
}

Salvage::Salvage(const ChunkStoreOptions& options)
    : options_(options),
      files_(*options.files),
      folder_(SalvageFolder(options)),
      marker_(folder_ + "/under-way") {}

Status Salvage::Load() {
  ASSIGN_OR_RETURN(is_under_way_, HasFile(files_, marker_));
  return OkStatus();
}

Status Salvage::Begin(const Status& cause) {
  if (was_reported_) return OkStatus();
  LOG_ERROR("the chunk index has lost rows that were synced directory={} cause=\"{}\"",
            options_.directory, cause);
  if (options_.damaged) RETURN_IF_ERROR(options_.damaged(cause));
  RETURN_IF_ERROR(files_.MakeDirectory(folder_));
  RETURN_IF_ERROR(files_.SyncDirectory(options_.directory));
  RETURN_IF_ERROR(files_.Open(marker_, OpenMode::kCreate));
  RETURN_IF_ERROR(files_.SyncDirectory(folder_));
  was_reported_ = true;
  is_under_way_ = true;
  return OkStatus();
}

Result<std::string> Salvage::FreePath(ChunkId id) const {
  AsideFile name{id, std::max<int64_t>(0, options_.clock->WallNow().seconds)};
  for (;; ++name.seconds) {
    std::string path = folder_ + "/" + AsideFileName(name);
    ASSIGN_OR_RETURN(const bool is_taken, HasFile(files_, path));
    if (!is_taken) return path;
  }
}

// A name proves nothing: its file may be of an earlier salvage, or a crash may have cut it short.
Result<bool> Salvage::IsSaved(ChunkId id, File& file) {
  if (!saved_) RETURN_IF_ERROR(saved_.emplace(options_).Load());
  for (const std::string& path : saved_->PathsOf(id)) {
    ASSIGN_OR_RETURN(const std::unique_ptr<File> saved, files_.Open(path, OpenMode::kRead));
    ASSIGN_OR_RETURN(const bool is_same, HaveSameBytes(file, *saved));
    if (is_same) return true;
  }
  return false;
}

Status Salvage::Move(ChunkId id, const std::string& path) {
  ++file_count_;
  ASSIGN_OR_RETURN(const std::string saved_path, FreePath(id));
  return files_.Rename(path, saved_path);
}

Status Salvage::Copy(ChunkId id, const std::string& path) {
  const Result<std::unique_ptr<File>> from = files_.Open(path, OpenMode::kRead);
  if (!from.has_value() && from.error().code() == ErrorCode::kNotFound) return OkStatus();
  RETURN_IF_ERROR(from);
  ASSIGN_OR_RETURN(const bool is_saved, IsSaved(id, **from));
  if (is_saved) {
    ++file_count_;
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string copy_path, FreePath(id));
  ASSIGN_OR_RETURN(const std::unique_ptr<File> to, files_.Open(copy_path, OpenMode::kCreate));
  const Status copied = CopySparsely(**from, *to);
  if (!copied.ok()) {
    RETURN_IF_ERROR(files_.Remove(copy_path));
    return Status::Error(copied.code(), "the index is corrupt, and {} cannot be saved: {}", path,
                         copied.message());
  }
  ++file_count_;
  return OkStatus();
}

Status Salvage::Finish() {
  if (file_count_ > 0) {
    LOG_ERROR(
        "saved chunk files that are missing from the corrupt index. They are kept until you delete "
        "them, and may be the only copy of unreadable data folder={} files={}",
        folder_, file_count_);
  }
  RETURN_IF_ERROR(files_.Remove(marker_));
  is_under_way_ = false;
  return files_.SyncDirectory(folder_);
}

}  // namespace cairn
