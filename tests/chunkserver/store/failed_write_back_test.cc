// What the kernel could not write out is told to whoever asks first, and then only to descriptors
// that were open when it failed. A file's own error goes when the file leaves the kernel's memory.
#include <map>

#include "tests/chunkserver/store/store_fixture.h"
#include "tests/common/forwarding_files.h"

namespace cairn {
namespace {

// An error as the kernel keeps it (lib/errseq.c): each descriptor remembers how far it has heard.
class KeptError {
 public:
  void Set() {
    ++count_;
    seen_ = false;
  }
  uint64_t Sample() const { return seen_ ? count_ : 0; }
  Status Check(uint64_t& heard) {
    if (heard == count_) return OkStatus();
    heard = count_;
    seen_ = true;
    return Status(ErrorCode::kIoError, "write-back has failed");
  }

 private:
  uint64_t count_ = 0;
  bool seen_ = true;
};

// Files whose write-back fails when the test says so. Confined to one thread.
class WriteBackFiles final : public ForwardingFiles {
 public:
  using ForwardingFiles::ForwardingFiles;

  // What was written to the file is lost; somebody else, who syncs everything, is told.
  void FailWriteBack(const std::string& path) {
    files_[path]->Set();
    disk_.Set();
    uint64_t new_descriptor = disk_.Sample();
    EXPECT_FALSE(disk_.Check(new_descriptor).ok());
    std::erase_if(files_, [](const auto& file) { return file.second.use_count() == 1; });
  }

  size_t whole_syncs() const { return whole_syncs_; }

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    ASSIGN_OR_RETURN(std::unique_ptr<File> file, below_.Open(path, mode));
    std::shared_ptr<KeptError>& error = files_[path];
    if (error == nullptr) error = std::make_shared<KeptError>();
    return std::make_unique<WrittenBack>(std::move(file), error);
  }
  Result<std::unique_ptr<WholeDisk>> OpenWholeDisk(const std::string&) override {
    return std::make_unique<Disk>(*this);
  }
  Status SyncAll(const std::string& path) override { return (*OpenWholeDisk(path))->Sync(); }
  Status Remove(const std::string& path) override { return below_.Remove(path); }
  Status Rename(const std::string& from, const std::string& to) override {
    return below_.Rename(from, to);
  }
  Status SyncDirectory(const std::string&) override { return OkStatus(); }

 private:
  class Disk final : public WholeDisk {
   public:
    explicit Disk(WriteBackFiles& files) : files_(files), heard_(files.disk_.Sample()) {}
    Status Sync() override {
      ++files_.whole_syncs_;
      return files_.disk_.Check(heard_);
    }

   private:
    WriteBackFiles& files_;
    uint64_t heard_;
  };
  class WrittenBack final : public File {
   public:
    WrittenBack(std::unique_ptr<File> below, std::shared_ptr<KeptError> error)
        : below_(std::move(below)), error_(std::move(error)), heard_(error_->Sample()) {}
    Result<size_t> Read(uint64_t offset, std::span<std::byte> out) override {
      return below_->Read(offset, out);
    }
    Status Write(uint64_t offset, std::span<const std::byte> data) override {
      return below_->Write(offset, data);
    }
    Status Sync() override { return error_->Check(heard_); }
    Status Truncate(uint64_t size_bytes) override { return below_->Truncate(size_bytes); }
    Status PunchHole(uint64_t offset, uint64_t length) override {
      return below_->PunchHole(offset, length);
    }
    Status Preallocate(uint64_t size_bytes) override { return below_->Preallocate(size_bytes); }
    Result<uint64_t> Size() override { return below_->Size(); }

   private:
    const std::unique_ptr<File> below_;
    const std::shared_ptr<KeptError> error_;
    uint64_t heard_;
  };

  std::map<std::string, std::shared_ptr<KeptError>> files_;  // in the kernel's memory
  KeptError disk_;
  size_t whole_syncs_ = 0;
};

class FailedWriteBackTest : public StoreTest {
 protected:
  FailedWriteBackTest() { OpenWithRoomFor(4096); }
  void OpenWithRoomFor(int open_files) {
    store_.reset();
    auto store = ChunkStore::Open({.directory = directory_,
                                   .files = &kernel_,
                                   .clock = &clock_,
                                   .max_open_files = open_files});
    ASSERT_OK(store);
    store_ = *std::move(store);
    ASSERT_OK(EnableStoreFeatures(*store_, cluster_version_));
  }
  std::vector<ChunkId> WriteChunks(uint32_t count) {
    std::vector<ChunkId> ids;
    for (uint32_t i = 0; i < count; ++i) {
      ids.push_back({InodeId(500 + i), 0});
      EXPECT_OK(Fill(0, 10, 'a', ids.back()));
    }
    return ids;
  }

  WriteBackFiles kernel_{PosixFiles()};
};

TEST_F(FailedWriteBackTest, OfOneOfManyFilesIsToldAlthoughSomebodyElseHeardFirst) {
  const std::vector<ChunkId> ids = WriteChunks(40);
  kernel_.FailWriteBack(PathOf(ids[7]));
  EXPECT_EQ(CodeOf(store_->Sync(ids)), ErrorCode::kDiskFailed);
}

TEST_F(FailedWriteBackTest, OfAFileThatWasClosedMeanwhileIsToldToo) {
  OpenWithRoomFor(1);
  ASSERT_OK(Fill(0, kLargeWrite, 'a'));
  WriteChunks(400);
  kernel_.FailWriteBack(PathOf(kChunk));
  EXPECT_EQ(CodeOf(store_->Sync(std::vector{kChunk})), ErrorCode::kDiskFailed);
}

TEST_F(FailedWriteBackTest, OfJournaledBlocksIsReportedBeforeTheChunkIsSealed) {
  const std::vector<ChunkId> ids = WriteChunks(1);
  kernel_.FailWriteBack(PathOf(ids[0]));
  ASSERT_OK(store_->Sync(ids));
  EXPECT_EQ(CodeOf(SealAll()), ErrorCode::kDiskFailed);
}

TEST_F(FailedWriteBackTest, IsHeardByTheFileThatStaysOpenHoweverManyOthersAreRead) {
  const std::vector<ChunkId> ids = WriteChunks(400);
  ASSERT_OK(store_->SyncAll());
  OpenWithRoomFor(64);
  ASSERT_OK(Fill(0, kLargeWrite, 'b'));
  for (const ChunkId id : ids) EXPECT_EQ(ReadText(0, 10, id), "aaaaaaaaaa");
  kernel_.FailWriteBack(PathOf(kChunk));
  const size_t whole_syncs = kernel_.whole_syncs();
  EXPECT_EQ(CodeOf(store_->Sync(std::vector{kChunk})), ErrorCode::kDiskFailed);
  EXPECT_EQ(kernel_.whole_syncs(), whole_syncs) << "a sync of everything holds up everybody";
}

}  // namespace
}  // namespace cairn
