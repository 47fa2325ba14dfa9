#include "client/unsynced_files.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

namespace cairn::client {

void UnsyncedFiles::Track(FileWriter& writer) {
  absl::MutexLock lock(&mu_);
  const auto listed = files_.find(writer.id());
  if (listed != files_.end() && listed->second.writer.get() != &writer) {
    // One of the two belongs to a lost session, and the other syncs for both.
    FileWriter& other = *listed->second.writer;
    if (writer.session() != session_->Current()) return other.InheritUnsynced(writer.Unsynced());
    writer.InheritUnsynced(other.Unsynced());
  }
  if (!writer.NeedsSync()) {
    if (listed != files_.end()) Erase(listed);
    return;
  }
  File file = File::Now(writer);
  if (listed != files_.end()) {
    File& known = listed->second;
    if (!writer.tokens().Cover(O_WRONLY)) file.written_by = known.written_by;
    if (known.writer != file.writer || known.writes != file.writes) known = std::move(file);
    return;
  }
  files_.emplace(writer.id(), std::move(file));
  session_->names().Mark(writer.id());
  on_added_(files_.size());
}

bool UnsyncedFiles::HandOver(FileWriter& writer) {
  absl::MutexLock lock(&mu_);
  const auto listed = files_.find(writer.id());
  if (listed == files_.end()) return false;
  writer.InheritUnsynced(listed->second.writer->Unsynced());
  listed->second.writer = writer.Shared();
  listed->second.writes = 0;
  return true;
}

void UnsyncedFiles::OnSynced(const File& file) {
  absl::MutexLock lock(&mu_);
  const auto listed = files_.find(file.writer->id());
  if (listed == files_.end() || listed->second.writer != file.writer) return;
  if (listed->second.writes == file.writes || !file.writer->NeedsSync()) Erase(listed);
}

void UnsyncedFiles::Forget(InodeId inode) {
  absl::MutexLock lock(&mu_);
  if (const auto listed = files_.find(inode); listed != files_.end()) Erase(listed);
}

void UnsyncedFiles::OnUnlinked(InodeId inode, FileWriter* active) {
  constexpr size_t kMaxRemovedFiles = 8192;
  absl::MutexLock lock(&mu_);
  FileWriterPtr writer = active == nullptr ? nullptr : active->Shared();
  if (const auto listed = files_.find(inode); listed != files_.end()) {
    writer = listed->second.writer;
    Erase(listed);
  }
  if (writer == nullptr) return;
  const bool will_write_chunks = !writer->IsClean() && writer->Size() > kMaxInlineBytes;
  if (!will_write_chunks && !writer->Unsynced().HasOwnWrites()) return;
  removed_.emplace_back(SystemClock().Now(), std::move(writer));
  if (removed_.size() > kMaxRemovedFiles) removed_.pop_front();
}

std::vector<FileWriterPtr> UnsyncedFiles::ListRemoved(Duration min_age) const {
  absl::MutexLock lock(&mu_);
  const BootTime now = SystemClock().Now();
  std::vector<FileWriterPtr> files;
  for (const auto& [time, file] : removed_) {
    if (now - time < min_age) break;
    files.push_back(file);
  }
  return files;
}

void UnsyncedFiles::ForgetRemoved(std::vector<FileWriterPtr> files) {
  std::ranges::sort(files);
  absl::MutexLock lock(&mu_);
  std::erase_if(removed_,
                [&](const auto& each) { return std::ranges::binary_search(files, each.second); });
}

void UnsyncedFiles::Erase(Files::iterator file) {
  session_->names().Unmark(file->first);
  files_.erase(file);
}

std::vector<UnsyncedFiles::File> UnsyncedFiles::All(const FileFilter& filter) const {
  absl::MutexLock lock(&mu_);
  std::vector<File> all;
  for (const auto& [inode, file] : files_) {
    if (filter(inode)) all.push_back(file);
  }
  return all;
}

std::vector<UnsyncedFiles::File> UnsyncedFiles::Below(InodeId directory) const {
  absl::MutexLock lock(&mu_);
  std::vector<File> below;
  if (files_.empty()) return below;
  for (const InodeId inode : session_->names().MarkedBelow(directory)) {
    below.push_back(files_.at(inode));
  }
  return below;
}

FileWriterPtr UnsyncedFiles::Find(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto file = files_.find(inode);
  return file == files_.end() ? nullptr : file->second.writer;
}

bool UnsyncedFiles::Contains(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return files_.contains(inode);
}

bool UnsyncedFiles::HasBeenClosedFor(InodeId inode, Duration time) const {
  const absl::MutexLock lock(&mu_);
  const auto file = files_.find(inode);
  return file != files_.end() && SystemClock().Now() - file->second.closed >= time;
}

size_t UnsyncedFiles::size() const {
  absl::MutexLock lock(&mu_);
  return files_.size();
}

}  // namespace cairn::client
