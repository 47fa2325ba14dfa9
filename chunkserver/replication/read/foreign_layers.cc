#include "chunkserver/replication/read/foreign_layers.h"

#include <algorithm>

#include "chunkserver/replication/core/wire.h"
#include "chunkserver/store/chunk_format.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

static_assert(kCellBlocks == kBlocksPerRow, "a cell is one word of a ChunkPresence");

// A cache key has the token's serial above these bits, and the layer's depth in them.
constexpr int kDepthBits = 17;

Status NeedsOtherDisk() {
  return {ErrorCode::kWouldBlock, "another disk has to be asked"};
}

// A mount would take the other codes for answers about the group that it has addressed.
Status AsForeignError(const Status& status) {
  const ErrorCode code = status.code();
  if (code == ErrorCode::kIoError || code == ErrorCode::kWouldBlock ||
      code == ErrorCode::kTokenRefused) {
    return status;
  }
  return {code == ErrorCode::kStaleGeneration ? ErrorCode::kTokenRefused : ErrorCode::kUnavailable,
          status.message()};
}

template <typename Has>
std::vector<uint64_t> WordsOf(size_t blocks, const Has& has) {
  std::vector<uint64_t> words((blocks + kBlocksPerRow - 1) / kBlocksPerRow);
  for (uint32_t block = 0; block < blocks; ++block) {
    if (has(block)) words[block / kBlocksPerRow] |= uint64_t{1} << block % kBlocksPerRow;
  }
  return words;
}

std::vector<uint64_t> WordsOfBits(const std::string& bytes, uint32_t chunk_size) {
  const auto bits = UnpackBits(bytes, std::min<size_t>(bytes.size() * 8, chunk_size / kBlockSize));
  return WordsOf(bits.size(), [&](uint32_t block) { return bits[block]; });
}

// Its absence needs no further confirmation.
std::shared_ptr<ChunkPresence> NewForeignPresence(bool exists, uint32_t chunk_size) {
  auto presence = std::make_shared<ChunkPresence>();
  presence->exists = exists;
  presence->chunk_size = chunk_size;
  presence->is_confirmed = true;
  return presence;
}

ChunkPresencePtr PresenceOfManifest(const ChunkManifest* manifest) {
  if (manifest == nullptr) return NewForeignPresence(false, 0);
  const auto presence = NewForeignPresence(true, manifest->chunk_size);
  const auto words = [&](auto has) {
    return WordsOf(manifest->blocks.size(),
                   [&](uint32_t block) { return has(manifest->Get(block)); });
  };
  presence->rows = words([](auto kind) { return kind != ChunkManifest::Block::kAbsent; });
  presence->zero_rows = words([](auto kind) { return kind == ChunkManifest::Block::kZeros; });
  return presence;
}

// It knows only the cell of this block.
ChunkPresencePtr PresenceOfCell(const ChunkPresence& part, const CodeGeometry& code,
                                uint32_t block) {
  const auto presence = NewForeignPresence(true, part.chunk_size);
  const uint32_t word = code.RowOfBlock(block) / kBlocksPerRow;
  presence->rows.resize((block / kBlocksPerRow) + 1);
  presence->rows.back() = word < part.rows.size() ? part.rows[word] : 0;
  return presence;
}

// A chunk whose blocks are not known may have any of them, so nothing below it shows.
ChunkPresencePtr PresenceOfAllBlocks(uint32_t chunk_size) {
  const auto presence = NewForeignPresence(true, chunk_size);
  presence->rows.assign(chunk_size / kBlockSize / kBlocksPerRow, UINT64_MAX);
  return presence;
}

// Stands for layers that were not described, and fails any read of them.
LayerChunk UndescribedLayers(const v1::ChunkAddress& chunk) {
  const uint32_t size = chunk.chunk_size();
  return {IdOf(chunk), FileOf(chunk), true, PresenceOfAllBlocks(size), size, ChunkGroups()};
}

v1::ReadLayerRequest RequestForLayer(v1::ReadLayerRequest::Action action, const LayerChunk& layer) {
  v1::ReadLayerRequest request;
  request.set_action(action);
  v1::ChunkAddress& chunk = *request.mutable_chunk() = AddressOf(layer.file);
  chunk.set_inode(layer.id.inode.value);
  chunk.set_index(layer.id.index);
  chunk.set_group(layer.groups->Of(0).value);
  return request;
}

// The row of the group may be outdated, and the failure has requested the present one.
Result<LayerReply> AskPrimaryOfLayer(LayerCalls& calls, const LayerChunk& layer,
                                     const v1::ReadLayerRequest& request) {
  calls.AwaitRows(*layer.groups);
  const GroupRowPtr row = calls.parts().table.Current(layer.groups->Of(0)).row;
  Result<LayerReply> reply = calls.Read(request, kLongLayerPatience);
  const ErrorCode code = internal::StatusOf(reply).code();
  if (row == nullptr || (code != ErrorCode::kNotPrimary && code != ErrorCode::kStaleEpoch)) {
    return reply;
  }
  const uint64_t next = row->epoch.value + 1;
  calls.AwaitRows(*layer.groups, {&next, 1});
  return calls.Read(request, kLongLayerPatience);
}

std::optional<uint32_t> PartToAvoid(const LayerChunk& layer,
                                    const ForeignLayers::Options& options) {
  if (!options.decodes || !options.only_blocks) return std::nullopt;
  return layer.groups->code().PartOfBlock(options.only_blocks->first);
}

ChunkRead ZeroBlocks(uint32_t count) {
  ChunkRead zeros;
  zeros.data = Payload::Allocate(size_t{count} * kBlockSize);
  std::ranges::fill(zeros.data.writable(), std::byte{0});
  zeros.crcs.assign(count, CrcOfZeroBlock());
  return zeros;
}

// Returns the smallest range that has all blocks of `layer` among the runs which hold data.
BlockRange CoverData(const std::vector<LayerRun>& runs, const LayerChunk* layer) {
  BlockRange cover;
  for (const LayerRun& run : runs) {
    if (run.layer != layer) continue;
    for (uint32_t block = run.blocks.first; block < run.blocks.end; ++block) {
      if (layer != nullptr && layer->presence->MayBeZeros(block)) continue;
      cover = {cover.count() == 0 ? block : cover.first, block + 1};
    }
  }
  return cover;
}

}  // namespace

Result<std::vector<ForeignLayer>> ForeignLayers::Locate(
    const google::protobuf::RepeatedPtrField<v1::BaseLayer>& layers, const v1::Layout& layout,
    uint32_t index) const {
  std::vector<ForeignLayer> located;
  for (const v1::BaseLayer& layer : layers) {
    if (!CountsForChunk(layer, index)) continue;
    ASSIGN_OR_RETURN(const ChunkGroups groups,
                     parts_.table.LocateChunk(LayoutIn(layer.place(), layout), index));
    located.push_back({FrozenLayerOf(layer), groups});
  }
  return located;
}

std::optional<ChunkId> ForeignLayers::FindOwnCell(const LayerChunk& layer, BlockRange range) const {
  const CodeGeometry& code = layer.groups->code();
  if (range.first / kCellBlocks != (range.end - 1) / kCellBlocks) return std::nullopt;
  const uint32_t part = code.PartOfBlock(range.first);
  const Assignment assignment = parts_.table.Current(layer.groups->Of(part));
  const bool is_active =
      assignment.role == OwnRole::kPrimary || assignment.role == OwnRole::kReplica;
  if (!is_active || !assignment.row->activated) return std::nullopt;
  return ChunkId{layer.id.inode, code.StoredIndex(layer.id.index, part)};
}

Result<ChunkManifestPtr> ForeignLayers::FetchManifest(const LayerChunk& layer,
                                                      std::optional<uint32_t> avoided) {
  {
    absl::MutexLock lock(&mu_);
    if (const auto found = manifests_.find(layer.id); found != manifests_.end())
      return found->second;
  }
  CodedChunk chunk(calls_, layer.id, *layer.groups, CodedChunk::Purpose::kRead);
  if (avoided) chunk.Avoid(*avoided);
  ASSIGN_OR_RETURN(ChunkManifestPtr manifest, chunk.FetchManifest());
  absl::MutexLock lock(&mu_);
  if (manifest == nullptr || !manifests_.try_emplace(layer.id, manifest).second) return manifest;
  manifest_order_.push_back(layer.id);
  if (manifest_order_.size() > kCachedManifests) {
    manifests_.erase(manifest_order_.front());
    manifest_order_.pop_front();
  }
  return manifest;
}

Result<ChunkPresencePtr> ForeignLayers::DescribeCoded(const LayerChunk& layer,
                                                      const Options& options) {
  if (ChunkPresencePtr cached = coded_.Find(layer.id)) return cached;
  const auto own = options.only_blocks ? FindOwnCell(layer, *options.only_blocks) : std::nullopt;
  if (own) {
    const Result<ChunkPresencePtr> part = parts_.disk.store().LoadPresence(*own);
    if (part && (*part)->exists) {
      return PresenceOfCell(**part, layer.groups->code(), options.only_blocks->first);
    }
  }
  if (options.stays_local) return Fail(NeedsOtherDisk());
  ASSIGN_OR_RETURN(const ChunkManifestPtr manifest,
                   FetchManifest(layer, PartToAvoid(layer, options)));
  return coded_.Add(layer.id, PresenceOfManifest(manifest.get()));
}

Result<ChunkPresencePtr> ForeignLayers::DescribeReplicated(const LayerChunk& layer, uint64_t serial,
                                                           bool stays_local) {
  const ChunkId key{InodeId(serial), layer.id.index};
  if (ChunkPresencePtr cached = serial == 0 ? nullptr : replicated_.Find(key)) return cached;
  if (stays_local) return Fail(NeedsOtherDisk());
  ASSIGN_OR_RETURN(
      const LayerReply reply,
      AskPrimaryOfLayer(calls_, layer, RequestForLayer(v1::ReadLayerRequest::DESCRIBE, layer)));
  const v1::ReadLayerResponse& described = reply.response;
  const auto presence = NewForeignPresence(!described.absent(), described.chunk_size());
  presence->stamp = described.stamp();
  presence->rows = WordsOfBits(described.present(), layer.file.chunk_size);
  presence->zero_rows = WordsOfBits(described.zeros(), layer.file.chunk_size);
  return serial == 0 ? presence : replicated_.Add(key, presence);
}

Result<LayerView> ForeignLayers::Describe(std::span<const ForeignLayer> layers,
                                          const v1::ChunkAddress& chunk, const Options& options) {
  std::vector<LayerChunk> chunks;
  for (const ForeignLayer& foreign : layers) {
    const uint64_t serial =
        options.serial == 0 ? 0 : (options.serial << kDepthBits) + chunks.size();
    LayerChunk& layer = chunks.emplace_back(ChunkOfBase(foreign.layer, chunk));
    layer.groups = foreign.groups;
    const Result<ChunkPresencePtr> presence =
        foreign.groups.code().is_coded() ? DescribeCoded(layer, options)
                                         : DescribeReplicated(layer, serial, options.stays_local);
    // A lost chunk fails only the reads that reach it, because newer layers may have overwritten
    // it.
    layer.is_lost = !presence && presence.error().code() == ErrorCode::kIoError;
    if (!presence && !layer.is_lost) return Fail(AsForeignError(presence.error()));
    layer.presence = presence ? *presence : PresenceOfAllBlocks(chunk.chunk_size());
  }
  return LayerView::Of(std::move(chunks), chunk.chunk_size());
}

Result<ChunkRead> ForeignLayers::ReadCoded(const LayerChunk& layer, BlockRange range,
                                           const Options& options) {
  ChunkStore& store = parts_.disk.store();
  const uint32_t length = range.count() * kBlockSize;
  if (const std::optional<ChunkId> own = FindOwnCell(layer, range)) {
    const uint32_t offset = layer.groups->code().RowOfBlock(range.first) * kBlockSize;
    Result<ChunkRead> read =
        store.Read(*own, {layer.file.chunk_size, UINT64_MAX, {}}, offset, length);
    parts_.disk.StopIfFailed(read);
    if (read && !read->absent) return read;
  }
  if (options.stays_local) return Fail(NeedsOtherDisk());
  const std::optional<uint32_t> avoided = PartToAvoid(layer, options);
  ASSIGN_OR_RETURN(const ChunkManifestPtr manifest, FetchManifest(layer, avoided));
  if (manifest == nullptr) return Fail(OutdatedLayer(layer));
  CodedChunk chunk(calls_, layer.id, *layer.groups, CodedChunk::Purpose::kRead);
  if (avoided) chunk.Avoid(*avoided);
  ChunkRead read;
  read.data = Payload::Allocate(length);
  RETURN_IF_ERROR(chunk.Read(*manifest, range.first, read.data.writable()));
  for (uint32_t block = range.first; block < range.end; ++block) {
    read.crcs.push_back(manifest->CrcOf(block));
  }
  return read;
}

Result<ChunkRead> ForeignLayers::ReadLayer(const LayerChunk& layer, BlockRange range,
                                           const Options& options) {
  if (layer.is_lost) return Fail(ErrorCode::kIoError, "chunk {} is lost", layer.id);
  if (layer.groups->code().is_coded()) return ReadCoded(layer, range, options);
  if (options.stays_local) return Fail(NeedsOtherDisk());
  v1::ReadLayerRequest request = RequestForLayer(v1::ReadLayerRequest::READ, layer);
  request.set_first_block(range.first);
  request.set_block_count(range.count());
  ASSIGN_OR_RETURN(LayerReply reply, AskPrimaryOfLayer(calls_, layer, request));
  if (reply.response.absent()) return Fail(OutdatedLayer(layer));
  return ChunkRead{false, std::move(reply.payload), ToVector(reply.response.crcs())};
}

// Each layer is read once, however its blocks are scattered.
Result<ChunkRead> ForeignLayers::Read(const LayerView& view, BlockRange range,
                                      const Options& options) {
  const std::vector<LayerRun> runs = view.RunsOf(range);
  ChunkRead all;
  for (const LayerChunk& layer : view.layers()) {
    const BlockRange cover = CoverData(runs, &layer);
    if (cover.count() == 0) continue;
    Result<ChunkRead> read = ReadLayer(layer, cover, options);
    if (!read) return Fail(AsForeignError(read.error()));
    read->version = {};
    if (layer.end < cover.end * kBlockSize) {
      const std::span<std::byte> last = read->data.writable().last(kBlockSize);
      std::ranges::fill(last.subspan(layer.end % kBlockSize), std::byte{0});
      read->crcs.back() = Crc32c(last);
    }
    if (runs.size() == 1 && cover.count() == range.count()) return read;
    if (all.data.empty()) all = ZeroBlocks(range.count());
    for (const LayerRun& run : runs) {
      const uint32_t first = std::max(run.blocks.first, cover.first);
      const uint32_t end = std::min(run.blocks.end, cover.end);
      if (run.layer != &layer || first >= end) continue;
      std::copy_n(&read->data.bytes()[size_t{first - cover.first} * kBlockSize],
                  size_t{end - first} * kBlockSize,
                  &all.data.writable()[size_t{first - range.first} * kBlockSize]);
      std::copy_n(&read->crcs[first - cover.first], end - first, &all.crcs[first - range.first]);
    }
  }
  return all.data.empty() ? ZeroBlocks(range.count()) : all;
}

void ForeignLayers::ReportMissing(const LayerView& view) {
  for (const LayerChunk& layer : view.layers()) {
    if (!layer.groups->code().is_coded()) continue;
    CodedChunk(calls_, layer.id, *layer.groups, CodedChunk::Purpose::kRead).RequestRepairs();
  }
}

Result<LayerAccess> ForeignLayers::FetchNow(const v1::ChunkAddress& chunk, LayerAccess access,
                                            const Need& need, bool stays_local) {
  std::vector<BlockRange> unshown;
  if (!need.blocks.empty()) {
    ASSIGN_OR_RETURN(const LayerView own, LayerView::Load(parts_.disk.store(), chunk, access));
    // Only the primary can tell that a chunk is absent, so a replica would fetch in vain.
    if (!own.Absent().empty() && !calls_.IsOwn(PgId(chunk.group()))) {
      return Fail(ErrorCode::kNotPrimary, "only the primary can serve this request");
    }
    for (const BlockRange range : need.blocks) {
      const BlockRange cover = CoverData(own.RunsOf(range), nullptr);
      if (cover.count() > 0) unshown.push_back(cover);
    }
  }
  const auto fetched = std::make_shared<ForeignChunks>();
  access.fetched = fetched;
  if (need.is_read && unshown.empty()) {
    fetched->layers = {UndescribedLayers(chunk)};
    return access;
  }
  const Options options{.serial = access.serial, .stays_local = stays_local};
  ASSIGN_OR_RETURN(const LayerView view, Describe(*access.foreign, chunk, options));
  fetched->layers = view.layers();
  for (const BlockRange range : unshown) {
    ASSIGN_OR_RETURN(ChunkRead read, Read(view, range, options));
    fetched->blocks.push_back({range, std::move(read)});
  }
  return access;
}

void ForeignLayers::Fetch(const v1::ChunkAddress& chunk, const LayerAccess& access, Need need,
                          Fetched done) {
  if (need.blocks.empty()) {
    const Result<LayerAccess> cached = FetchNow(chunk, access, need, /*stays_local=*/true);
    if (cached) return done(cached);
  }
  parts_.workers.foreign.Submit(
      [this, chunk, access, need = std::move(need), done = std::move(done)] {
        const Result<LayerAccess> fetched = FetchNow(chunk, access, need, /*stays_local=*/false);
        parts_.disk.StopIfFailed(fetched);
        const bool has_failed = !fetched && fetched.error().code() == ErrorCode::kDiskFailed;
        done(has_failed ? Fail(AsForeignError(fetched.error())) : fetched);
      });
}

}  // namespace cairn
