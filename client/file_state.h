// The parts that one open file has in each subsystem, and the handle of one open(2).
#pragma once

#include <fcntl.h>

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

#include "client/cache/kernel_invalidator.h"
#include "client/cache/recall_handler.h"
#include "client/open_file.h"
#include "client/read/file_reader.h"
#include "client/write/file_writer.h"

namespace cairn::client {

class FileState;
using FileStatePtr = std::shared_ptr<FileState>;

// What all files of a mount share.
struct FileContext {
  const WriteContext& write;
  const ReadContext& read;
  std::function<void(FileState&)> on_maybe_idle;
};

// All handles of a file share it. It only passes events between its parts, and each part has its
// own lock. Thread-safe.
class FileState final : public FileWriter::Owner, public RecallableFile {
 public:
  FileState(const FileContext& context, InodeId id, SessionId session);

  InodeId id() const { return writer_.id(); }
  SessionId session() const { return writer_.session(); }
  FileWriter& writer() { return writer_; }
  FileReader& reader() { return reader_; }
  const KernelPagesPtr& pages() const { return pages_; }

  void OnOpenForMapping();
  // The kernel gets these bytes from a read, or has them from a write.
  void OnFilled(ByteRange bytes);

  // `lost` is the state that the inode had under a lost session, which was last heard at `heard`.

  // An inode id names another file only if the metadata has gone back in time.
  bool IsSameFileAs(const FileState& lost) const;
  // Returns whether the size or the modify time differs from what `lost` knew then.
  bool IsWrittenSince(const FileState& lost, BootTime heard) const;
  // The end of its session may commit these attributes (rule L5). REQUIRES: it has no handle yet.
  void set_uncommitted(const v1::Attributes& attributes) {
    uncommitted_ = std::make_unique<v1::Attributes>(attributes);
  }
  // Returns those, or else the attributes with its buffered writes.
  std::optional<v1::Attributes> UncommittedAttributes() const {
    return uncommitted_ == nullptr ? DirtyAttributes() : *uncommitted_;
  }
  // Returns whether the end of its session has abandoned the file.
  bool WasBeingWritten() const { return was_written_at_crash_ || writer_.OwesWrittenEvent(); }
  // REQUIRES: it has no handle yet.
  void set_was_written_at_crash(bool was) { was_written_at_crash_ = was; }
  // Has the kernel drop the pages that it has cached through `lost`.
  void DropPagesOf(const FileState& lost, BootTime heard);
  // A handle with these flags moves here. Its unsynced chunks and changed pages come with it.
  void TakeOver(const FileState& lost, BootTime heard, int open_flags);
  // The kernel may have changed pages from before a time without a lease.
  void InheritPages(bool is_written_since);

  // Runs a change that returns kWouldBlock without the write lease, and acquires the lease for it
  // as often as it must. The kernel may have the pages of `locked` locked meanwhile.
  Status WithWriteLease(const std::function<Status()>& change, ByteRange locked = {});
  // The same for a `write` at a known offset, for which a lease on `bytes` alone is enough.
  Status WithRangeLease(const std::function<Status()>& write, ByteRange bytes);
  // The same for a `write` of the mapped pages that hold `bytes`.
  Status WithWritebackLease(const std::function<Status()>& write, ByteRange bytes);

  std::optional<v1::Attributes> DirtyAttributes() const override {
    return writer_.DirtyAttributes();
  }
  void AwaitRestOfAppend() override { writer_.AwaitRestOfAppend(); }
  Status Flush() override { return writer_.FlushForRecall(); }
  bool HasKeptWrites() const override { return writer_.HasKeptWrites(); }
  bool DropContents() override;

 private:
  friend class FileTable;

  const Lapses& lapses() const { return context_.write.metadata->leases().lapses(); }

  void OnContentsChanged(uint64_t begin, uint64_t end) override { reader_.Invalidate(begin, end); }
  void OnOwnChange(uint64_t version) override { pages_->OnOwnChange(version); }
  void OnForeignResize() override { pages_->OnForeignResize(); }
  void OnForeignRights() override { pages_->OnForeignRights(); }
  void OnForeignWrite() override;
  Status CheckPages(uint64_t begin, uint64_t end) const override;
  // The kernel has cached the bytes at the end that it knew, and its size is too small.
  void OnAppendMoved() override {
    pages_->OnForeignResize();
    context_.write.kernel->OnPagesWithoutLease(pages_);
  }
  void OnMaybeIdle() override { context_.on_maybe_idle(*this); }
  KernelPages& kernel_pages() override { return *pages_; }

  const FileContext& context_;
  bool was_written_at_crash_ = false;
  const KernelPagesPtr pages_;
  StalePages stale_;
  // This knows the pages from lost sessions. For it the time between them and this one is a lapse,
  // whether or not the leader has changed.
  StalePages inherited_;
  FileWriter writer_;
  FileReader reader_;
  std::unique_ptr<const v1::Attributes> uncommitted_;
  bool closed_ = false;  // It has left the FileTable, whose lock guards this flag.
};

// Thread-safe.
class FileHandle final : public OpenFile {
 public:
  FileHandle(FileStatePtr file, const Identity& who, int open_flags)
      : OpenFile(file->id(), file->session(), open_flags),
        file_(std::move(file)),
        opener_{who.uid, who.gid, who.groups},
        errors_at_open_(file_->writer().ErrorCursorForNewHandle()),
        errors_seen_(errors_at_open_),
        inherits_error_((open_flags & O_ACCMODE) != O_RDONLY && HasLostWrites()) {}
  FileHandle(FileStatePtr file, const Identity& who, const v1::SavedDescriptor& saved)
      : OpenFile(file->id(), file->session(), saved.flags()),
        file_(std::move(file)),
        opener_(who),
        errors_at_open_(saved.errors_at_open()),
        errors_seen_(saved.errors_seen()),
        errors_shown_(saved.errors_shown()) {}
  void SaveErrorCursors(v1::SavedDescriptor& saved) {
    saved.set_errors_at_open(errors_at_open_);
    saved.set_errors_seen(writer().ReadCursor(errors_seen_));
    saved.set_errors_shown(writer().ReadCursor(errors_shown_));
  }
  // Every OpenFile that a mount hands out is a FileHandle.
  static FileHandle& Of(const OpenFilePtr& file) { return static_cast<FileHandle&>(*file); }

  FileState& file() { return *file_; }
  FileWriter& writer() { return file_->writer(); }
  ReadaheadPolicy& readahead() { return readahead_; }
  const Identity& opener() const { return opener_; }
  // Returns true for the first call.
  bool MarkRead() { return !was_read_.exchange(true); }
  // Returns the error of a lost write, once (write/write_errors.h).
  Status TakeError() { return writer().TakeError(errors_seen_); }
  // Returns it once too, but leaves it for TakeError().
  Status ShowError() { return writer().ShowError(errors_seen_, errors_shown_); }
  // Returns whether it has had such an error, taken or not.
  bool HasLostWrites() { return writer().HasErrorSince(errors_at_open_); }
  // An error from before the open concerns bytes that are gone now.
  void OnEmptied() {
    if (inherits_error_) writer().AdvanceCursor(errors_seen_, errors_at_open_ + 1);
  }
  // The last copy through this handle has cloned that file, unless this is 0.
  InodeId cloned_from() const { return cloned_from_; }
  void set_cloned_from(InodeId source) { cloned_from_ = source; }

 private:
  const FileStatePtr file_;
  const Identity opener_;
  const WriteErrors::Cursor errors_at_open_;
  WriteErrors::Cursor errors_seen_;
  WriteErrors::Cursor errors_shown_ = 0;
  const bool inherits_error_ = false;
  ReadaheadPolicy readahead_;
  std::atomic<bool> was_read_{false};
  std::atomic<InodeId> cloned_from_{};
};

}  // namespace cairn::client
