#include "fuse_client/directory_stream.h"

#include <utility>

namespace cairn::fuse {

namespace {

constexpr uint32_t kBatchEntries = 1000;
constexpr size_t kMostHeld = 8;  // answers; some 500 KB in all

// The kernel resolves "." and ".." itself; their inode numbers are only shown.
DirectoryItem Dot(const char* name, InodeId inode, uint64_t behind) {
  DirectoryItem item;
  item.name = name;
  item.cookie = behind;
  item.attributes.st_ino = inode.value;
  item.attributes.st_mode = S_IFDIR;
  return item;
}

}  // namespace

DirectoryStream::DirectoryStream(const v1::SavedDirectoryHandle& saved)
    : inode_(saved.inode()), open_flags_(saved.flags()), calls_(saved.calls()) {
  for (const auto& place : saved.places()) places_.AddOwn({place.cookie(), place.name()});
}

void DirectoryStream::Save(v1::SavedDirectoryHandle& saved) {
  calls_.Save(*saved.mutable_calls());
  absl::MutexLock lock(&mu_);
  SavePlaces(saved);
}

void DirectoryStream::Record(v1::RecordedDirectory& record, RecordStore& records) {
  absl::MutexLock lock(&mu_);
  if (is_erased_) return;
  calls_.SaveIdentity(*record.mutable_directory()->mutable_calls());
  record.set_is_within_call(calls_.IsWithinCall());
  SavePlaces(*record.mutable_directory());
  recorded_places_ = places_.own().size();
  records.Put(v1::CrashState::kDirectoriesFieldNumber, record.directory().handle(), record);
}

void DirectoryStream::EraseRecord(uint64_t handle, RecordStore& records) {
  absl::MutexLock lock(&mu_);
  is_erased_ = true;
  records.Erase(v1::CrashState::kDirectoriesFieldNumber, handle);
}

bool DirectoryStream::HasUnrecordedPlaces() {
  absl::MutexLock lock(&mu_);
  return places_.own().size() != recorded_places_;
}

void DirectoryStream::SavePlaces(v1::SavedDirectoryHandle& saved) const {
  saved.set_inode(inode_.value);
  saved.set_flags(open_flags_);
  for (const DirectoryPlace* place : places_.own()) {
    v1::SavedDirectoryHandle::Place& each = *saved.add_places();
    each.set_cookie(place->cookie);
    each.set_name(place->name);
  }
}

Status DirectoryStream::ReadFrom(MountedFileSystem& files, const Identity& who, uint64_t offset,
                                 bool attributes, const Take& take) {
  if (offset == 0) {
    {
      absl::MutexLock lock(&mu_);
      held_.clear();
      reader_ = {};
    }
    if (!take(Dot(".", inode_, DirectoryPlaces::kAfterDot))) return OkStatus();
    offset = DirectoryPlaces::kAfterDot;
  }
  if (offset == DirectoryPlaces::kAfterDot) {
    if (!take(Dot("..", inode_, DirectoryPlaces::kAfterDotDot))) return OkStatus();
    offset = DirectoryPlaces::kAfterDotDot;
  }
  ASSIGN_OR_RETURN(Cursor at, Seek(files, who, offset, attributes));
  DirectoryItem item;
  for (; at.next < at.batch->entries.size(); ++at.next) {
    const Listed& entry = at.batch->entries[at.next];
    item.name = entry.name;
    item.cookie = entry.behind;
    item.attributes.st_ino = entry.inode;
    item.attributes.st_mode = entry.mode;
    if (!take(item)) break;
  }
  absl::MutexLock lock(&mu_);
  reader_ = std::move(at);
  return OkStatus();
}

Result<DirectoryStream::Cursor> DirectoryStream::Seek(MountedFileSystem& files, const Identity& who,
                                                      uint64_t offset, bool attributes) {
  std::optional<Cursor> held;
  {
    absl::MutexLock lock(&mu_);
    const bool reads_on = reader_.batch != nullptr && reader_.offset() == offset;
    if (reads_on && reader_.Answers(attributes)) return reader_;
    held = FindHeld(offset, attributes);
  }
  if (held && held->batch->changed && held->batch->changed == ChangeTime(files)) return *held;
  return Fetch(files, who, offset, attributes);
}

std::optional<DirectoryStream::Cursor> DirectoryStream::FindHeld(uint64_t offset,
                                                                 bool attributes) const {
  for (auto batch = held_.rbegin(); batch != held_.rend(); ++batch) {
    for (Cursor at{*batch, 0}; at.next <= at.batch->entries.size(); ++at.next) {
      if (at.offset() == offset && at.Answers(attributes)) return at;
    }
  }
  return std::nullopt;
}

Result<DirectoryStream::Cursor> DirectoryStream::Fetch(MountedFileSystem& files,
                                                       const Identity& who, uint64_t offset,
                                                       bool attributes) {
  std::optional<DirectoryPlace> from;
  {
    absl::MutexLock lock(&mu_);
    from = places_.Find(offset);
  }
  if (!from)
    return Fail(ErrorCode::kInvalidArgument, "invalid offset {} in directory inode {}", offset,
                inode_);
  Batch batch;
  batch.begin = offset;
  batch.with_attributes = attributes;
  batch.changed = ChangeTime(files);
  std::vector<DirectoryItem> items;
  while (items.empty() && !batch.last) {
    // Entries that share a cookie come together, those that were offered before too.
    const uint64_t cookie = from->name.empty() ? from->cookie : from->cookie - 1;
    ASSIGN_OR_RETURN(items, files.ReadDirectory(who, inode_, cookie, kBatchEntries, attributes));
    batch.last = items.empty() || items.back().last;
    std::erase_if(items, [&](const DirectoryItem& item) {
      return item.cookie == from->cookie && item.name <= from->name;
    });
    from->name.clear();
  }
  return Hold(std::move(batch), std::move(items));
}

DirectoryStream::Cursor DirectoryStream::Hold(Batch batch, std::vector<DirectoryItem> items) {
  // What follows the last one is told by the next answer, which brings it again.
  const bool all = batch.last || items.size() == 1;
  const size_t count = all ? items.size() : items.size() - 1;
  batch.entries.reserve(count);
  absl::MutexLock lock(&mu_);
  for (size_t i = 0; i < count; ++i) {
    DirectoryItem& item = items[i];
    uint64_t next = batch.last ? DirectoryPlaces::kNoEntry : item.cookie;  // it may have a twin
    if (i + 1 < items.size()) next = items[i + 1].cookie;
    const uint64_t behind = places_.Behind(item, next);
    batch.entries.push_back(
        {std::move(item.name), item.attributes.st_ino, item.attributes.st_mode, behind});
  }
  held_.push_back(std::make_shared<const Batch>(std::move(batch)));
  if (held_.size() > kMostHeld) held_.pop_front();
  return {held_.back(), 0};
}

std::optional<WallTime> DirectoryStream::ChangeTime(MountedFileSystem& files) const {
  const Result<cairn::Entry> directory = files.GetAttributes(inode_);
  if (!directory) return std::nullopt;
  const timespec& time = directory->attributes.st_ctim;
  return WallTime{time.tv_sec, static_cast<uint32_t>(time.tv_nsec)};
}

}  // namespace cairn::fuse
