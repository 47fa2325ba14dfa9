#include "chunkserver/store/chunk_files.h"

#include <algorithm>
#include <tuple>

#include "common/logging.h"

namespace cairn {

Status ChunkFiles::PrepareAside() {
  const std::string aside = directory_ + "/" + kAsideFolder;
  ASSIGN_OR_RETURN(const bool is_there, HasDirectory(files_, aside));
  if (is_there) return OkStatus();
  RETURN_IF_ERROR(files_.MakeDirectory(aside));
  return files_.SyncDirectory(directory_);
}

Result<bool> ChunkFiles::IsPrepared(FileSystem& files, const std::string& directory) {
  return HasDirectory(files, directory + "/" + ChunkFolder(kChunkFolders - 1));
}

Status ChunkFiles::Prepare() {
  ASSIGN_OR_RETURN(whole_disk_, files_.OpenWholeDisk(directory_));
  RETURN_IF_ERROR(PrepareAside());
  ASSIGN_OR_RETURN(const bool is_prepared, IsPrepared(files_, directory_));
  if (is_prepared) return OkStatus();
  for (uint32_t folder = 0; folder < kChunkFolders; ++folder) {
    RETURN_IF_ERROR(files_.MakeDirectory(directory_ + "/" + ChunkFolder(folder)));
  }
  RETURN_IF_ERROR(files_.SyncDirectory(directory_ + "/chunks"));
  return files_.SyncDirectory(directory_);
}

std::string ChunkFiles::Path(ChunkId id) const {
  return directory_ + "/" + ChunkFolder(id) + "/" + ChunkFileName(id);
}

Result<std::shared_ptr<WrittenFile>> ChunkFiles::Open(ChunkId id, bool create) {
  auto file = files_.Open(Path(id), create ? OpenMode::kCreate : OpenMode::kReadWrite);
  if (file.has_value()) {
    return std::make_shared<WrittenFile>(*std::move(file), changes_, [this, id](uint64_t change) {
      absl::MutexLock lock(&mu_);
      closed_unsynced_[id] = change;
    });
  }
  if (!create && file.error().code() == ErrorCode::kNotFound) return std::shared_ptr<WrittenFile>();
  return Fail(file.error());
}

bool ChunkFiles::WasClosedUnsynced(ChunkId id) const {
  absl::MutexLock lock(&mu_);
  return closed_unsynced_.contains(id);
}

Status ChunkFiles::SyncEntry(ChunkId id) {
  const uint32_t folder = ChunkFolderNumber(id);
  const uint64_t until = RemovalsSoFar();
  RETURN_IF_ERROR(files_.SyncDirectory(directory_ + "/" + ChunkFolder(folder)));
  absl::MutexLock lock(&mu_);
  ForgetRemoved(folder, until);
  return OkStatus();
}

Status ChunkFiles::SyncAll() {
  const uint64_t removals = RemovalsSoFar();
  const uint64_t changes = changes_.last;
  RETURN_IF_ERROR(whole_disk_->Sync());
  RaiseMark(changes_.synced, changes);
  absl::MutexLock lock(&mu_);
  for (uint32_t folder = 0; folder < kChunkFolders; ++folder) ForgetRemoved(folder, removals);
  absl::erase_if(closed_unsynced_, [&](const auto& entry) { return entry.second <= changes; });
  return OkStatus();
}

Status ChunkFiles::Remove(ChunkId id) {
  Status status = files_.Remove(Path(id));
  if (status.code() == ErrorCode::kNotFound) return OkStatus();
  absl::MutexLock lock(&mu_);
  closed_unsynced_.erase(id);  // nobody asks for its bytes any more
  if (status.ok()) {
    removed_[ChunkFolderNumber(id)][id] = ++removals_;
  } else {
    doomed_.insert(id);
  }
  return status;
}

void ChunkFiles::NoteMovedAway(ChunkId id) {
  absl::MutexLock lock(&mu_);
  closed_unsynced_.erase(id);
  removed_[ChunkFolderNumber(id)][id] = ++removals_;
}

Status ChunkFiles::SyncRemoval(ChunkId id) {
  return MayComeBack(id) ? SyncEntry(id) : OkStatus();
}

bool ChunkFiles::MayComeBack(ChunkId id) const {
  absl::MutexLock lock(&mu_);
  return removed_[ChunkFolderNumber(id)].contains(id);
}

size_t ChunkFiles::RemovedCount() const {
  absl::MutexLock lock(&mu_);
  size_t count = 0;
  for (const auto& of_folder : removed_) count += of_folder.size();
  return count;
}

uint64_t ChunkFiles::RemovalsSoFar() const {
  absl::MutexLock lock(&mu_);
  return removals_;
}

void ChunkFiles::ForgetRemoved(uint32_t folder, uint64_t until) {
  absl::erase_if(removed_[folder], [&](const auto& entry) { return entry.second <= until; });
}

void ChunkFiles::Doom(ChunkId id) {
  absl::MutexLock lock(&mu_);
  doomed_.insert(id);
}

bool ChunkFiles::IsDoomed(ChunkId id) const {
  absl::MutexLock lock(&mu_);
  return doomed_.contains(id);
}

size_t ChunkFiles::DoomedCount() const {
  absl::MutexLock lock(&mu_);
  return doomed_.size();
}

std::vector<ChunkId> ChunkFiles::Doomed() const {
  absl::MutexLock lock(&mu_);
  std::vector<ChunkId> doomed(doomed_.begin(), doomed_.end());
  std::sort(doomed.begin(), doomed.end());
  return doomed;
}

Status ChunkFiles::RemoveDoomed(ChunkId id) {
  if (!IsDoomed(id)) return OkStatus();
  RETURN_IF_ERROR(Remove(id));
  absl::MutexLock lock(&mu_);
  doomed_.erase(id);
  return OkStatus();
}

std::string ChunkFiles::AsidePath(const AsideFile& aside) const {
  return directory_ + "/" + kAsideFolder + "/" + AsideFileName(aside);
}

Result<bool> ChunkFiles::Move(const std::string& from, const std::string& to) {
  ASSIGN_OR_RETURN(const bool is_there, HasFile(files_, from));
  if (!is_there) return false;
  RETURN_IF_ERROR(files_.Rename(from, to));
  return true;
}

Status ChunkFiles::SyncMoveAside(ChunkId id) {
  RETURN_IF_ERROR(SyncAside());
  return SyncEntry(id);
}

Status ChunkFiles::SyncMoveBack(ChunkId id) {
  RETURN_IF_ERROR(SyncEntry(id));
  return SyncAside();
}

Result<std::vector<AsideFile>> ChunkFiles::ListAside() {
  ASSIGN_OR_RETURN(const std::vector<std::string> names,
                   files_.List(directory_ + "/" + kAsideFolder));
  std::vector<AsideFile> found;
  for (const std::string& name : names) {
    if (const std::optional<AsideFile> file = ParseAsideFileName(name)) found.push_back(*file);
  }
  std::sort(found.begin(), found.end(), [](const AsideFile& a, const AsideFile& b) {
    return std::tie(a.id, a.seconds) < std::tie(b.id, b.seconds);
  });
  return found;
}

Result<std::vector<ChunkId>> ChunkFiles::List(uint32_t folder) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names,
                   files_.List(directory_ + "/" + ChunkFolder(folder)));
  std::vector<ChunkId> ids;
  for (const std::string& name : names) {
    const std::optional<ChunkId> id = ParseChunkFileName(name);
    if (id && ChunkFolderNumber(*id) == folder) {
      ids.push_back(*id);
    } else {
      LOG_WARN("ignoring a file that is not a chunk folder={} name={}", ChunkFolder(folder), name);
    }
  }
  return ids;
}

}  // namespace cairn
