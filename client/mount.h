// The parts of one mount, put together.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/access_times.h"
#include "client/chunk_client.h"
#include "client/cluster_map.h"
#include "client/file_ranges.h"
#include "client/inode_table.h"
#include "client/kernel_view.h"
#include "client/lease_book.h"
#include "client/listener.h"
#include "client/local_reads.h"
#include "client/locks.h"
#include "client/metadata_client.h"
#include "client/metaserver_link.h"
#include "client/mounted_file_system.h"
#include "client/near_full.h"
#include "client/open_file.h"
#include "client/reader.h"
#include "client/recalls.h"
#include "client/session.h"
#include "client/write_behind.h"
#include "common/thread_pool.h"
#include "rpc/channel_pool.h"

namespace cairn::client {

// Thread-safe. Names: namespace_operations.cc; open files: file_operations.cc,
// range_operations.cc.
class Mount final : public MountedFileSystem {
 public:
  // REQUIRES: options.metaservers is not empty, options.client_id is set.
  explicit Mount(MountOptions options);
  ~Mount() override;
  Status Start();

  Result<Entry> Lookup(const Identity& who, InodeId parent, std::string_view name) override;
  Result<Entry> GetAttributes(InodeId inode) override;
  Result<Entry> SetAttributesOf(const Identity& who, InodeId inode,
                                const SetAttributes& change) override;
  Status CheckAccess(const Identity& who, InodeId inode, uint32_t mask) override;
  Result<Entry> MakeNode(const Identity& who, InodeId parent, std::string_view name, uint32_t mode,
                         uint64_t device) override;
  Result<Entry> MakeDirectory(const Identity& who, InodeId parent, std::string_view name,
                              uint32_t mode) override;
  Result<Entry> MakeSymlink(const Identity& who, InodeId parent, std::string_view name,
                            std::string_view target) override;
  Result<Entry> Link(const Identity& who, InodeId inode, InodeId new_parent,
                     std::string_view new_name) override;
  Status Unlink(const Identity& who, InodeId parent, std::string_view name) override;
  Status RemoveDirectory(const Identity& who, InodeId parent, std::string_view name) override;
  Status Rename(const Identity& who, InodeId parent, std::string_view name, InodeId new_parent,
                std::string_view new_name, uint32_t flags) override;
  Result<std::string> ReadSymlink(InodeId inode) override;
  Result<std::string> GetXattr(const Identity& who, InodeId inode, std::string_view name) override;
  Result<std::vector<std::string>> ListXattrs(const Identity& who, InodeId inode) override;
  Status SetXattr(const Identity& who, InodeId inode, std::string_view name, std::string_view value,
                  int flags) override;
  Status RemoveXattr(const Identity& who, InodeId inode, std::string_view name) override;
  Result<std::vector<DirectoryItem>> ReadDirectory(const Identity& who, InodeId inode,
                                                   uint64_t cookie, uint32_t limit,
                                                   bool attributes) override;
  std::optional<v1::Export> GetExport() const override { return session_.export_rule(); }
  Result<FileSystemSpace> Space() override;
  void SetKernelCache(KernelCache* kernel) override { kernel_.SetKernel(kernel); }

  Result<Opened> Create(const Identity& who, InodeId parent, std::string_view name, uint32_t mode,
                        int flags) override;
  Result<Opened> CreateUnnamed(const Identity& who, InodeId directory, uint32_t mode,
                               int flags) override;
  Result<Opened> Open(const Identity& who, InodeId inode, int flags) override;
  Result<std::vector<Payload>> Read(const OpenFilePtr& file, uint64_t offset,
                                    size_t length) override;
  Status Write(uint32_t uid, const OpenFilePtr& file, uint64_t offset,
               std::span<const std::byte> data, int flags) override;
  Status Allocate(uint32_t uid, const OpenFilePtr& file, int mode, uint64_t offset,
                  uint64_t length) override;
  Result<uint64_t> Seek(const OpenFilePtr& file, uint64_t offset, int whence) override;
  Result<uint64_t> CopyRange(uint32_t uid, const FileRange& from, const OpenFilePtr& to,
                             uint64_t offset) override;
  Status Flush(const OpenFilePtr& file) override;
  Status Fsync(const OpenFilePtr& file) override;
  Status FsyncDirectory(InodeId inode) override;
  void Release(OpenFilePtr file) override;
  Status FlushAll(Deadline deadline) override;
  FileLocks& locks() override { return locks_; }

 private:
  // leased.cc: from what is under lease, else from the metaserver.
  Result<v1::EntryResponse> LookUp(const Identity& who, InodeId parent, std::string_view name);
  Result<v1::EntryResponse> AttributesOf(InodeId inode);
  // After an own change: what `name` stands for in the directory as the answer shows it.
  // nullopt: nobody knows.
  void Renamed(const google::protobuf::RepeatedPtrField<v1::Witness>& also, InodeId directory,
               std::string_view name, std::optional<InodeId> child);
  // Of a file that this mount has open at the metaserver, by one whom its attributes allow it.
  std::optional<Opened> OpenHere(const Identity& who, InodeId inode, int flags);
  // Sends a request that takes `name` from what it stands for, and says along with it that this
  // mount has that closed, if it only rests here.
  template <typename Request>
  Result<v1::RemovedResponse> Remove(v1::Method method, Request request, InodeId parent,
                                     std::string_view name);
  // What others have written can be read, or no metaserver answers.
  Status PrepareRead(const InodeStatePtr& state, uint64_t offset);
  // Asks the metaserver for it. False: none answers.
  Result<bool> LearnToRead(const InodeStatePtr& state);
  // Does what answers kWouldBlock without a lease to write the file, with one. `of_page`: which may
  // turn out to need none (InodeState::takes_pages).
  Status AsWriter(const InodeStatePtr& state, const std::function<Status()>& change,
                  bool of_page = false);
  // This mount may buffer writes of the file from now on, until it is recalled.
  Status BecomeWriter(const InodeStatePtr& state, bool of_page);

  Status CheckWritable() const;
  Status CheckChange(std::string_view name) const;  // a mutation of this name is possible at all
  // As a program is to see it.
  InodeTable::Shown Show(v1::EntryResponse& response) const;
  Entry ToEntry(v1::EntryResponse response) const;
  // Of the answer to a question: the kernel may keep it while the lease lasts (`Entry::valid`).
  Entry ToEntryToKeep(v1::EntryResponse response) const;
  template <typename Request>
  Result<Entry> MakeEntry(v1::Method method, Request request);
  // Before a rename that replaces a file: what was written to the source is published first. Fails
  // when some of it is lost: then what it would replace is all there is.
  Status FlushBeforeReplacing(const Identity& who, InodeId parent, std::string_view name,
                              InodeId new_parent, std::string_view new_name);
  // Flushes; a failure that nobody was told is told here.
  Status FlushWhole(const InodeStatePtr& state);
  Result<v1::EntryResponse> FetchEntry(const Identity& who, InodeId parent, std::string_view name);
  Result<v1::EntryResponse> FetchAttributes(InodeId inode);
  // xattr_operations.cc
  Status ChangeXattr(v1::SetXattrRequest request);
  // By which `name` can be answered without asking.
  std::optional<v1::Attributes> AttributesForXattr(InodeId inode, std::string_view name) const;
  // access_times.cc decides; here is what it is told.
  void NoteRead(const OpenFile& file);
  Result<v1::EntryResponse> SendAttributes(const v1::SetAttributesRequest& request);
  Result<v1::EntryResponse> SendTimes(const InodeStatePtr& state,
                                      const v1::SetAttributesRequest& request);
  Result<v1::EntryResponse> SendSize(const InodeStatePtr& state, v1::SetAttributesRequest request);
  // Open with O_TRUNC of a file that may be dirty here.
  Result<Opened> OpenHeld(const v1::OpenRequest& request, const InodeStatePtr& cut);
  void KeepTokens();
  // Files that others removed or may want to remove must not stay open for nobody.
  void LetGoOfUnused();
  // No room is told by the write that did not find any. The size may follow later.
  Status WriteThrough(const OpenFilePtr& file);
  // That there is room for what [begin, end) of the file does not have yet, if that is much.
  Status CheckRoom(const InodeStatePtr& state, uint64_t begin, uint64_t end);
  // What other mounts wrote to the file is at the servers, and known here.
  Status LearnOfOthers(const InodeStatePtr& state);
  // Whether the kernel had bytes of what looks like a hole: what programs of this mount stored by
  // mmap(2) only it knows until it is synced. They are here then. `known`: the last write before
  // that was looked at; the kernel may have written them back meanwhile.
  bool TakeStoredPages(const InodeStatePtr& state, uint64_t known, uint64_t begin, uint64_t end);
  Result<uint64_t> SeekData(const InodeStatePtr& state, uint64_t offset);
  Result<uint64_t> SeekHole(const InodeStatePtr& state, uint64_t offset);
  // Copies a few bytes through this mount.
  Result<uint64_t> CopyThrough(uint32_t uid, const FileRange& from, const OpenFilePtr& to,
                               uint64_t offset);
  // From server to server. REQUIRES: both offsets are whole blocks, and so is some of the length.
  Result<uint64_t> CopyBlocks(uint32_t uid, const FileRange& from, const OpenFilePtr& to,
                              uint64_t offset);
  Result<uint64_t> CopyPart(uint32_t uid, FileRange from, const OpenFilePtr& to, uint64_t offset);
  Result<Opened> FinishOpen(v1::EntryResponse response, SessionId session, const v1::Caller& opener,
                            int flags);

  const MountOptions options_;
  const SystemClock clock_;
  NearFull near_full_{clock_};
  KernelView kernel_{clock_};
  LeaseBook leases_{clock_, &kernel_};
  ConnectTroubles troubles_{clock_};
  std::unique_ptr<ChannelPool> channels_;
  std::unique_ptr<ChannelPool> listening_;  // connections on which a call waits all the time
  MetaserverLink link_;
  Session session_;
  MetadataClient metadata_;
  Locks locks_{&metadata_};
  ClusterMapCache map_;
  ThreadPool executor_;
  LocalReads local_;
  ChunkClient chunks_;
  InodeTable table_;
  AccessTimes access_times_;
  WriteBehind writes_;
  Reader reader_;
  FileRanges ranges_;
  Recalls recalls_;
  Listener listener_;
  std::atomic<Duration::rep> alone_since_{0};  // boot time; 0: a metaserver answers
};

}  // namespace cairn::client
