// What a chunkserver on the same host answers to a mount that asks for a chunk's file, and what the
// mount then reads from it.
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>

#include "client/local_read/local_grant.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

constexpr uint32_t kFileBytes = 3 * kBlockSize;
constexpr uint32_t kReadBytes = 2 * kBlockSize;

Descriptor MemoryFile(size_t size_bytes) {
  Descriptor file(memfd_create("cairn-fuzz", MFD_CLOEXEC));
  CAIRN_CHECK(ftruncate(file.get(), static_cast<off_t>(size_bytes)) == 0);
  return file;
}

// A server whose every answer is the input, with a file of zeros and a page that holds a lease.
class Neighbour {
 public:
  Neighbour()
      : path_(std::filesystem::temp_directory_path() / fmt::format("cairn-fuzz-{}", getpid())),
        file_(MemoryFile(kFileBytes)),
        page_(MemoryFile(sizeof(LocalPageLayout))),
        listening_(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0)) {
    void* memory =
        mmap(nullptr, sizeof(LocalPageLayout), PROT_READ | PROT_WRITE, MAP_SHARED, page_.get(), 0);
    CAIRN_CHECK(memory != MAP_FAILED);
    auto* page = static_cast<LocalPageLayout*>(memory);
    page->magic = kLocalPageMagic;
    page->version = kLocalPageVersion;
    page->group_slots = kLocalGroupSlots;
    page->chunk_slots = kLocalChunkSlots;
    page->lease_until = INT64_MAX;
    sockaddr_un name{};
    name.sun_family = AF_UNIX;
    LocalSocketPath(path_).copy(name.sun_path, sizeof(name.sun_path) - 1);
    CAIRN_CHECK(bind(listening_.get(), reinterpret_cast<sockaddr*>(&name), sizeof(name)) == 0);
    CAIRN_CHECK(listen(listening_.get(), 8) == 0);
  }
  ~Neighbour() { std::filesystem::remove(LocalSocketPath(path_)); }

  client::LocalConnectionPtr ConnectAndAnswer(std::string_view answer) {
    client::LocalConnectionPtr door = *client::LocalConnection::Connect(path_, ServerId(2));
    peer_ = Descriptor(accept(listening_.get(), nullptr, nullptr));
    const int descriptors[] = {file_.get(), page_.get()};
    CAIRN_CHECK(SendPacket(peer_.get(), answer, descriptors).ok());
    return door;
  }

 private:
  const std::string path_;
  const Descriptor file_;
  const Descriptor page_;
  const Descriptor listening_;
  Descriptor peer_;
};

}  // namespace

CAIRN_FUZZ_TARGET(local_answer, std::string_view bytes) {
  static Neighbour neighbour;
  v1::ChunkAddress chunk;
  chunk.set_inode(1001);
  chunk.set_chunk_size(kMinChunkSize);
  const client::LocalConnectionPtr door = neighbour.ConnectAndAnswer(bytes);
  Result<client::LocalConnection::Opened> opened = door->Ask(chunk);
  if (!opened.has_value()) return;
  const auto grant = client::LocalGrant::Make(door, chunk, *std::move(opened));
  if (!grant.has_value()) return;
  CAIRN_CHECK((*grant)->Fits(chunk));
  // The last blocks of the file, and of the chunk.
  for (const uint32_t offset : {kFileBytes - kBlockSize, kMinChunkSize - kReadBytes}) {
    const auto read = (*grant)->ReadBlocks(ManualClock(), offset, kReadBytes);
    if (read.outcome != client::LocalGrant::Outcome::kBelieved) continue;
    CAIRN_CHECK(read.bytes.view() == std::string(kReadBytes, '\0'));
  }
}

}  // namespace cairn
