#include "tests/support/fake_chunks.h"

#include <algorithm>
#include <cstring>

#include "common/crc32c.h"
#include "common/ids.h"
#include "rpc/chunk_token.h"
#include "tests/support/fake_serve.h"

namespace cairn::testing {

namespace {

// Written down here once more, so that the client's own cutting is checked against another.
std::vector<uint32_t> Crcs(std::span<const std::byte> data, size_t offset) {
  std::vector<uint32_t> crcs;
  for (size_t at = 0; at < data.size();) {
    size_t end = std::min(data.size(), at + kBlockSize - (offset + at) % kBlockSize);
    crcs.push_back(Crc32c(data.subspan(at, end - at)));
    at = end;
  }
  return crcs;
}

}  // namespace

void FakeChunks::Register(Dispatcher& dispatcher, uint32_t server) {
  ServeScripted<v1::ReadChunkRequest, v1::ReadChunkResponse>(
      dispatcher, script_, v1::CHUNK_READ,
      [this, server](const v1::ReadChunkRequest& request, const Payload&, Payload& answer) {
        return Read(request, server, answer);
      });
  ServeScripted<v1::WriteChunkRequest, v1::WriteChunkResponse>(
      dispatcher, script_, v1::CHUNK_WRITE,
      [this, server](const v1::WriteChunkRequest& request, const Payload& data, Payload&) {
        return Write(request, server, data);
      });
  ServeScripted<v1::MapChunkRequest, v1::MapChunkResponse>(
      dispatcher, script_, v1::CHUNK_MAP,
      [this, server](const v1::MapChunkRequest& request, const Payload&, Payload&) {
        return Map(request, server);
      });
  ServeScripted<v1::SyncChunksRequest, v1::SyncChunksResponse>(
      dispatcher, script_, v1::CHUNK_SYNC,
      [this, server](const v1::SyncChunksRequest& request, const Payload&, Payload&) {
        return Sync(request, server);
      });
}

void FakeChunks::SetGroup(uint32_t group, uint64_t epoch, uint32_t primary) {
  absl::MutexLock lock(&mu_);
  groups_[group] = {epoch, primary};
}

void FakeChunks::LosePower(uint32_t group) {
  absl::MutexLock lock(&mu_);
  power_lost_[group] = groups_[group].first + 1;
  for (auto& [key, chunk] : chunks_) {
    if (chunk.group != group || chunk.synced) continue;
    chunk.bytes.assign(chunk.bytes.size(), '\0');
    chunk.requests.clear();
  }
}

void FakeChunks::RefuseTokensBefore(uint32_t key) {
  absl::MutexLock lock(&mu_);
  oldest_key_ = key;
}

void FakeChunks::Fence(uint64_t session) {
  absl::MutexLock lock(&mu_);
  fenced_.insert(session);
}

Status FakeChunks::CheckToken(const v1::ChunkAddress& address, const std::string& token,
                              uint32_t rights) {
  if (fenced_.contains(address.session())) {
    return Status::Error(ErrorCode::kFenced, "session {}", address.session());
  }
  const std::optional<UncheckedToken> parsed = UncheckedToken::Parse(token);
  const v1::TokenClaims claims = parsed ? parsed->claims() : v1::TokenClaims();
  const bool good = claims.key() >= oldest_key_ && claims.session() == address.session() &&
                    claims.inode() == address.inode() && (claims.rights() & rights) != 0 &&
                    (rights != kTokenWrite || claims.generation() >= address.generation());
  return good ? OkStatus() : Status::Error(ErrorCode::kTokenRefused, "inode {}", address.inode());
}

uint32_t FakeChunks::GroupOf(uint64_t inode, uint32_t index) const {
  absl::MutexLock lock(&mu_);
  auto it = chunks_.find({inode, index});
  return it == chunks_.end() ? 0 : it->second.group;
}

void FakeChunks::FlipByte(uint64_t inode, uint32_t index, uint32_t offset) {
  absl::MutexLock lock(&mu_);
  chunks_[{inode, index}].damaged_blocks.insert(offset / kBlockSize);
}

std::string FakeChunks::Bytes(uint64_t inode, uint32_t index) const {
  absl::MutexLock lock(&mu_);
  auto it = chunks_.find({inode, index});
  return it == chunks_.end() ? std::string() : it->second.bytes;
}

uint64_t FakeChunks::bytes_written() const {
  absl::MutexLock lock(&mu_);
  return bytes_written_;
}

uint64_t FakeChunks::writes_run() const {
  absl::MutexLock lock(&mu_);
  return writes_run_;
}

bool FakeChunks::AllSynced(uint64_t inode) const {
  absl::MutexLock lock(&mu_);
  return std::all_of(chunks_.begin(), chunks_.end(), [&](const auto& entry) {
    return entry.first.first != inode || entry.second.synced;
  });
}

void FakeChunks::IgnoreSyncsOfNewChunks() {
  absl::MutexLock lock(&mu_);
  syncs_index_ = false;
}

void FakeChunks::LoseChunk(uint64_t inode, uint32_t index) {
  absl::MutexLock lock(&mu_);
  chunks_.erase({inode, index});
}

void FakeChunks::IgnoreSyncsOfWrites() {
  absl::MutexLock lock(&mu_);
  syncs_writes_ = false;
}

void FakeChunks::SetNearFull(bool near_full) {
  absl::MutexLock lock(&mu_);
  near_full_ = near_full;
}

Status FakeChunks::Check(const v1::ChunkAddress& address, uint32_t server) {
  auto group = groups_.find(address.group());
  if (group == groups_.end() || group->second.first != address.epoch()) {
    return Status::Error(ErrorCode::kStaleEpoch, "group {}", address.group());
  }
  if (group->second.second != server) {
    return Status::Error(ErrorCode::kNotPrimary, "group {}", address.group());
  }
  auto chunk = chunks_.find({address.inode(), address.index()});
  if (chunk != chunks_.end() && chunk->second.generation > address.generation()) {
    return Status::Error(ErrorCode::kStaleGeneration, "chunk {}", address.index());
  }
  return OkStatus();
}

void FakeChunks::Cut(Chunk& chunk, const v1::ChunkAddress& address) {
  for (const v1::Cut& cut : address.cuts()) {
    if (cut.generation() <= chunk.generation) continue;
    uint64_t start = uint64_t{address.index()} * address.chunk_size();
    size_t keep = static_cast<size_t>(cut.length() > start ? cut.length() - start : 0);
    if (keep >= chunk.bytes.size()) continue;
    const auto blocks = static_cast<uint32_t>((keep + kBlockSize - 1) / kBlockSize);
    chunk.present.erase(chunk.present.lower_bound(blocks), chunk.present.end());
    std::memset(chunk.bytes.data() + keep, 0, chunk.bytes.size() - keep);
  }
  chunk.generation = address.generation();
}

Result<v1::ReadChunkResponse> FakeChunks::Read(const v1::ReadChunkRequest& request, uint32_t server,
                                               Payload& answer) {
  absl::MutexLock lock(&mu_);
  const v1::ChunkAddress& address = request.chunk();
  RETURN_IF_ERROR(CheckToken(address, address.token(), kTokenRead));
  RETURN_IF_ERROR(Check(address, server));
  if (request.offset() % kBlockSize != 0 || request.length() % kBlockSize != 0 ||
      request.length() > kMaxTransferBytes) {
    return Fail(ErrorCode::kInvalidArgument, "read of {}+{}", request.offset(), request.length());
  }
  v1::ReadChunkResponse response;
  auto it = chunks_.find({address.inode(), address.index()});
  if (it == chunks_.end()) {
    if (request.must_exist()) return Fail(ErrorCode::kChunkMissing, "absent");
    response.set_absent(true);
    return response;
  }
  Chunk& chunk = it->second;
  Cut(chunk, address);
  answer =
      Payload::CopyOf(std::string_view(chunk.bytes).substr(request.offset(), request.length()));
  for (uint32_t crc : Crcs(answer.bytes(), 0)) response.add_crcs(crc);
  for (uint32_t block : chunk.damaged_blocks) {
    uint32_t offset = block * kBlockSize;
    if (offset < request.offset() || offset >= request.offset() + request.length()) continue;
    answer.writable()[offset - request.offset()] ^= std::byte{1};
  }
  return response;
}

Result<v1::WriteChunkResponse> FakeChunks::Write(const v1::WriteChunkRequest& request,
                                                 uint32_t server, const Payload& data) {
  absl::MutexLock lock(&mu_);
  const v1::ChunkAddress& address = request.chunk();
  RETURN_IF_ERROR(CheckToken(address, address.token(), kTokenWrite));
  RETURN_IF_ERROR(Check(address, server));
  const bool must_exist = request.must_exist() && !request.may_create();
  if (must_exist && !chunks_.contains({address.inode(), address.index()})) {
    return Fail(ErrorCode::kChunkMissing, "absent");
  }
  if (request.length() > 0) return Reshape(request);
  std::vector<uint32_t> crcs(request.crcs().begin(), request.crcs().end());
  if (Crcs(data.bytes(), request.offset()) != crcs ||
      request.offset() + data.size() > address.chunk_size()) {
    return Fail(ErrorCode::kInvalidArgument, "write at {}", request.offset());
  }
  Chunk& chunk = chunks_[{address.inode(), address.index()}];
  chunk.bytes.resize(address.chunk_size());
  Cut(chunk, address);
  v1::WriteChunkResponse response;
  response.set_near_full(near_full_);
  if (!chunk.requests.insert({address.session(), request.sequence()}).second) {
    response.set_present_blocks(static_cast<uint32_t>(chunk.present.size()));
    response.set_version_counter(last_version_);
    return response;
  }
  std::memcpy(chunk.bytes.data() + request.offset(), data.bytes().data(), data.size());
  for (size_t at = request.offset(); at < request.offset() + data.size(); at += kBlockSize) {
    chunk.present.insert(static_cast<uint32_t>(at / kBlockSize));
  }
  chunk.present.insert(static_cast<uint32_t>((request.offset() + data.size() - 1) / kBlockSize));
  response.set_present_blocks(static_cast<uint32_t>(chunk.present.size()));
  response.set_version_counter(++last_version_);
  chunk.synced = request.sync() && syncs_writes_;
  response.set_synced(chunk.synced);
  if (records_appends_ && request.has_append()) *response.mutable_append() = request.append();
  response.set_index_synced(request.may_create() && syncs_index_);
  chunk.group = address.group();
  bytes_written_ += data.size();
  ++writes_run_;
  return response;
}

Result<v1::WriteChunkResponse> FakeChunks::Reshape(const v1::WriteChunkRequest& request) {
  const v1::ChunkAddress& address = request.chunk();
  std::string bytes(request.length(), '\0');
  if (request.has_copy()) {
    const v1::ChunkAddress& source = request.copy().chunk();
    RETURN_IF_ERROR(CheckToken(source, source.token(), kTokenRead));
    const auto found = chunks_.find({source.inode(), source.index()});
    if (found == chunks_.end()) return Fail(ErrorCode::kNotSupported, "there is no source");
    bytes = found->second.bytes.substr(request.copy().offset(), request.length());
  }
  Chunk& chunk = chunks_[{address.inode(), address.index()}];
  chunk.bytes.resize(address.chunk_size());
  Cut(chunk, address);
  chunk.synced = false;
  chunk.group = address.group();
  const uint32_t first = request.offset() / kBlockSize;
  const uint32_t end = first + request.length() / kBlockSize;
  for (uint32_t block = first; block < end; ++block) {
    const bool keeps = request.fill() == v1::WriteChunkRequest::FILL_ALLOCATE;
    if (!keeps || !chunk.present.contains(block)) {
      chunk.bytes.replace(size_t{block} * kBlockSize, kBlockSize, bytes,
                          size_t{block - first} * kBlockSize, kBlockSize);
    }
    if (request.fill() == v1::WriteChunkRequest::FILL_HOLE) {
      chunk.present.erase(block);
    } else {
      chunk.present.insert(block);
    }
  }
  v1::WriteChunkResponse response;
  response.set_present_blocks(static_cast<uint32_t>(chunk.present.size()));
  response.set_version_counter(++last_version_);
  response.set_index_synced(request.may_create() && syncs_index_);
  return response;
}

Result<v1::MapChunkResponse> FakeChunks::Map(const v1::MapChunkRequest& request, uint32_t server) {
  absl::MutexLock lock(&mu_);
  const v1::ChunkAddress& address = request.chunk();
  RETURN_IF_ERROR(CheckToken(address, address.token(), kTokenRead | kTokenWrite));
  RETURN_IF_ERROR(Check(address, server));
  v1::MapChunkResponse response;
  const auto found = chunks_.find({address.inode(), address.index()});
  response.set_absent(found == chunks_.end());
  if (found == chunks_.end()) return response;
  std::string bits(address.chunk_size() / kBlockSize / 8, '\0');
  for (const uint32_t block : found->second.present) {
    bits[block / 8] = static_cast<char>(bits[block / 8] | (1 << block % 8));
  }
  response.set_present(bits);
  return response;
}

Status FakeChunks::CheckPower(const v1::SyncChunksRequest& request) const {
  if (request.oldest_write_epochs_size() != request.chunks_size()) {
    return Status::Error(ErrorCode::kInvalidArgument, "{} epochs for {} chunks",
                         request.oldest_write_epochs_size(), request.chunks_size());
  }
  for (int i = 0; i < request.chunks_size(); ++i) {
    auto lost = power_lost_.find(request.chunks(i).group());
    if (lost == power_lost_.end() || lost->second <= request.oldest_write_epochs(i)) continue;
    return Status::Error(ErrorCode::kIoError, "group {} has lost power", lost->first);
  }
  return OkStatus();
}

Result<v1::SyncChunksResponse> FakeChunks::Sync(const v1::SyncChunksRequest& request,
                                                uint32_t server) {
  absl::MutexLock lock(&mu_);
  const std::string none;
  const std::string* token = &none;
  for (const v1::ChunkAddress& address : request.chunks()) {
    if (!address.token().empty()) token = &address.token();
    RETURN_IF_ERROR(CheckToken(address, *token, kTokenRead | kTokenWrite));
    RETURN_IF_ERROR(Check(address, server));
  }
  RETURN_IF_ERROR(CheckPower(request));
  for (const v1::ChunkAddress& address : request.chunks()) {
    chunks_[{address.inode(), address.index()}].synced = true;
  }
  return v1::SyncChunksResponse();
}

}  // namespace cairn::testing
