// A file system of an empty root directory; tests replace what they are about.
#pragma once

#include "client/file_locks.h"
#include "client/file_system.h"
#include "client/inode_pins.h"

namespace cairn::fuse {

// Nobody is in anybody's way.
class FakeLocks : public FileLocks {
 public:
  void Set(const OpenFilePtr&, const FileLock&, const Decided& decided) override {
    decided(OkStatus());
  }
  Result<FileLock> Test(const OpenFilePtr&, const FileLock&) override { return FileLock(); }
  uint64_t NumberWait() override { return 1; }
  void Await(uint64_t, const OpenFilePtr&, const FileLock&, Decided decided) override {
    decided(OkStatus());
  }
  void Interrupt(uint64_t) override {}
  void EndWaits() override {}
  void ReleaseOwner(const OpenFilePtr&, uint64_t) override {}
  void ReleaseFile(const OpenFilePtr&) override {}
};

class FakeFileSystem : public MountedFileSystem {
 public:
  Result<Entry> Lookup(const Identity&, InodeId, std::string_view) override { return Absent(); }
  Result<PinnedInodePtr> LookupAndPin(const Identity& who, InodeId parent,
                                      std::string_view name) override {
    const client::PinSource source{
        [this, who, parent, text = std::string(name)] { return Lookup(who, parent, text); },
        [](InodeId, int) { return std::shared_ptr<void>(); }};
    return client::PinByName(*this, who, source, Deadline::After(timing::kMountTimeout));
  }
  Result<Entry> GetAttributes(InodeId inode) override {
    Entry entry;
    entry.attributes.st_ino = inode.value;
    entry.attributes.st_mode = S_IFDIR | 0755;
    entry.attributes.st_nlink = 2;
    return entry;
  }
  Result<Entry> SetAttributesOf(const Identity&, InodeId, const AttributeChanges&) override {
    return Absent();
  }
  Status CheckAccess(const Identity&, InodeId, uint32_t) override { return OkStatus(); }
  Result<Entry> MakeNode(const Identity&, InodeId, std::string_view, uint32_t,
                         uint64_t) override {
    return Absent();
  }
  Result<Entry> MakeDirectory(const Identity&, InodeId, std::string_view, uint32_t) override {
    return Absent();
  }
  Result<Entry> MakeSymlink(const Identity&, InodeId, std::string_view,
                            std::string_view) override {
    return Absent();
  }
  Result<Entry> Link(const Identity&, InodeId, InodeId, std::string_view) override {
    return Absent();
  }
  Status Unlink(const Identity&, InodeId, std::string_view) override { return Gone(); }
  Status RemoveDirectory(const Identity&, InodeId, std::string_view) override { return Gone(); }
  Status Rename(const Identity&, InodeId, std::string_view, InodeId, std::string_view,
                uint32_t) override {
    return Gone();
  }
  Result<std::string> ReadSymlink(InodeId) override { return Fail(Gone()); }
  Result<std::string> GetXattr(const Identity&, InodeId, std::string_view) override {
    return Fail(ErrorCode::kNoData, "none");
  }
  Result<std::vector<std::string>> ListXattrs(const Identity&, InodeId) override {
    return std::vector<std::string>();
  }
  Status SetXattr(const Identity&, InodeId, std::string_view, std::string_view, int) override {
    return Gone();
  }
  Status RemoveXattr(const Identity&, InodeId, std::string_view) override { return Gone(); }
  Result<std::vector<DirectoryItem>> ReadDirectory(const Identity&, InodeId, uint64_t, uint32_t,
                                                   bool) override {
    return std::vector<DirectoryItem>();
  }
  Result<Opened> Create(const Identity&, InodeId, std::string_view, uint32_t, int) override {
    return Fail(Gone());
  }
  Result<Opened> CreateUnnamed(const Identity&, InodeId, uint32_t, int) override {
    return Fail(Gone());
  }
  Result<Opened> Open(const Identity&, InodeId, int) override { return Fail(Gone()); }
  Result<std::vector<Payload>> Read(const OpenFilePtr&, uint64_t, size_t) override {
    return Fail(Gone());
  }
  Status Write(uint32_t, const OpenFilePtr&, uint64_t, std::span<const std::byte>,
               int) override {
    return Gone();
  }
  Status Allocate(uint32_t, const OpenFilePtr&, int, uint64_t, uint64_t) override {
    return Gone();
  }
  Result<uint64_t> Seek(const OpenFilePtr&, uint64_t, int) override { return Fail(Gone()); }
  Result<uint64_t> CopyRange(uint32_t, const FileRange&, const OpenFilePtr&, uint64_t) override {
    return Fail(Gone());
  }
  Status Flush(const OpenFilePtr&) override { return OkStatus(); }
  Status Fsync(const OpenFilePtr&) override { return OkStatus(); }
  Status FsyncDirectory(InodeId) override { return OkStatus(); }
  void Release(OpenFilePtr) override {}
  void SetKernelCache(KernelCache*) override {}
  Result<FileSystemSpace> Space(InodeId) override { return FileSystemSpace(); }
  Status FlushAll(Deadline) override { return OkStatus(); }
  FileLocks& locks() override { return locks_; }

 protected:
  static Status Gone() { return Status(ErrorCode::kNotFound, "no such name"); }
  static Result<Entry> Absent() { return Fail(Gone()); }

 private:
  FakeLocks locks_;
};

}  // namespace cairn::fuse
