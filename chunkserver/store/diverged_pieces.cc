#include "chunkserver/store/diverged_pieces.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "chunkserver/store/chunk_format.h"
#include "common/hash.h"
#include "common/sha256.h"

namespace cairn {
namespace {

constexpr size_t kMaxDivergedListed = 1000;
constexpr size_t kPieceHashBytes = 32;

// Returns whether the result differs from `saved`.
bool MergeSavedBlocks(const v1::DivergedPiece& saved, v1::DivergedPiece& piece) {
  std::map<uint32_t, v1::DivergedPiece::Block> blocks;
  for (const auto& block : saved.blocks()) blocks[block.number()] = block;
  bool has_changed = false;
  for (const auto& block : piece.blocks()) {
    v1::DivergedPiece::Block& kept = blocks[block.number()];
    const auto& variants = kept.variants();
    if (std::count(variants.begin(), variants.end(), Sha256(block.data())) > 0) continue;
    kept = block;
    has_changed = true;
  }
  piece.clear_blocks();
  for (auto& [number, block] : blocks) *piece.add_blocks() = std::move(block);
  return has_changed;
}

}  // namespace

std::string DivergedPieces::PathOf(ChunkId id, PgId group, uint32_t number) const {
  return fmt::format("{}/{}.{}.{}", directory_, ChunkFileName(id), group.value, number);
}

Status DivergedPieces::Open() {
  if (!files_.Exists(directory_)) return OkStatus();
  const Result<std::vector<std::string>> names = files_.List(directory_);
  if (!names) return names.error().code() == ErrorCode::kNotFound ? OkStatus() : names.error();
  for (const std::string& name : *names) {
    const std::vector<std::string> fields = absl::StrSplit(name, '.');
    if (fields.size() != 3) continue;
    const std::optional<ChunkId> id = ParseChunkFileName(fields[0]);
    uint32_t group = 0;
    uint32_t number = 0;
    if (id && absl::SimpleAtoi(fields[1], &group) && absl::SimpleAtoi(fields[2], &number)) {
      Add(*id, PgId(group), number);
    }
  }
  return OkStatus();
}

Status DivergedPieces::Save(v1::DivergedPiece piece) {
  const ChunkId id = IdOf(piece);
  if (Find(id).numbers.contains(piece.number())) {
    ASSIGN_OR_RETURN(const auto saved, Load(id, piece.number()));
    if (saved && !MergeSavedBlocks(*saved, piece)) return OkStatus();
  }
  RETURN_IF_ERROR(files_.MakeDirectory(directory_));
  RETURN_IF_ERROR(files_.SyncDirectory(parent_));
  const PgId group(piece.group());
  const std::string body = piece.SerializeAsString();
  RETURN_IF_ERROR(ReplaceFile(files_, PathOf(id, group, piece.number()), Sha256(body) + body));
  Add(id, group, piece.number());
  return OkStatus();
}

Result<std::optional<v1::DivergedPiece>> DivergedPieces::Load(ChunkId id, uint32_t number) const {
  const Pieces pieces = Find(id);
  const auto next = pieces.numbers.lower_bound(number);
  if (next == pieces.numbers.end()) return std::nullopt;
  const std::string path = PathOf(id, pieces.group, *next);
  ASSIGN_OR_RETURN(const std::string contents, LoadFile(files_, path));
  const std::string body = contents.substr(std::min(kPieceHashBytes, contents.size()));
  v1::DivergedPiece piece;
  if (!contents.starts_with(Sha256(body)) || !piece.ParseFromString(body) || IdOf(piece) != id ||
      piece.number() != *next) {
    return Fail(ErrorCode::kCorruption, "{} is corrupt", path);
  }
  return piece;
}

Status DivergedPieces::Archive(ChunkId id) {
  const Pieces pieces = Find(id);
  if (pieces.numbers.empty()) return OkStatus();
  for (const uint32_t number : pieces.numbers) {
    const std::string path = PathOf(id, pieces.group, number);
    const Status renamed = files_.Rename(path, path + ".resolved-" + RandomHex(4));
    if (renamed.code() != ErrorCode::kNotFound) RETURN_IF_ERROR(renamed);
  }
  RETURN_IF_ERROR(files_.SyncDirectory(directory_));
  absl::MutexLock lock(&mu_);
  chunks_.erase(id);
  return OkStatus();
}

std::map<ChunkId, PgId> DivergedPieces::List() const {
  absl::MutexLock lock(&mu_);
  std::map<ChunkId, PgId> listed;
  for (const auto& [id, pieces] : chunks_) {
    if (listed.size() == kMaxDivergedListed) break;
    listed[id] = pieces.group;
  }
  return listed;
}

DivergedPieces::Pieces DivergedPieces::Find(ChunkId id) const {
  absl::MutexLock lock(&mu_);
  const auto found = chunks_.find(id);
  return found == chunks_.end() ? Pieces() : found->second;
}

void DivergedPieces::Add(ChunkId id, PgId group, uint32_t number) {
  absl::MutexLock lock(&mu_);
  chunks_[id].group = group;
  chunks_[id].numbers.insert(number);
}

}  // namespace cairn
