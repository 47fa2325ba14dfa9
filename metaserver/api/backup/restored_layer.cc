#include "metaserver/api/backup/restored_layer.h"

#include <algorithm>
#include <utility>

#include "metaserver/leader/retained/layer_holders.h"
#include "metaserver/machine/cluster/recover_appends.h"
#include "metaserver/machine/rows/layer_rows.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

constexpr size_t kRestoredRowsAtOnce = 256;

// Reads rows of one kind before `end`, and lowers that if there are too many.
template <typename Row>
Result<std::map<InodeId, Row>> LoadSomeRows(const ReadView& view, const std::string& from,
                                            std::optional<InodeId>& end) {
  std::map<InodeId, Row> rows;
  RETURN_IF_ERROR(ScanRows<Row>(view, from.substr(0, 1), from, [&](std::string_view key, Row row) {
    const InodeId number = schema::KeyInode(key);
    if (end && number >= *end) return false;
    if (rows.size() == kRestoredRowsAtOnce) {
      end = number;
      return false;
    }
    rows.emplace(number, std::move(row));
    return true;
  }));
  return rows;
}

// Returns whether the newest copy still has as many blocks as one of the layer's files shows.
Result<bool> IsWholeForAHolder(const ReadView& view, InodeId layer, const ChunkCopies& copies) {
  const uint32_t present = NewestCopy(copies).summary().present_blocks();
  ASSIGN_OR_RETURN(const std::vector<LayerUser> holders, FindLayerHolders(view, layer));
  for (const LayerUser& holder : holders) {
    ASSIGN_OR_RETURN(const std::optional<v1::InodeRecord> row, FindHoldingRow(view, holder));
    const uint32_t shown = row ? BlocksInBackup(*row, copies.begin()->second.index()) : 0;
    if (shown > 0 && shown <= present) return true;
  }
  return false;
}

}  // namespace

Result<std::optional<InodeId>> RestoredLayer::Load(const ReadView& view, InodeId from,
                                                   std::vector<RestoredLayer>& layers) {
  std::optional<InodeId> end;
  ASSIGN_OR_RETURN(const auto rows,
                   LoadSomeRows<v1::LayerRecord>(view, schema::LayerKey(from), end));
  ASSIGN_OR_RETURN(const auto inodes,
                   LoadSomeRows<v1::InodeRecord>(view, schema::InodeKey(from), end));
  std::map<InodeId, std::pair<const v1::InodeRecord*, const v1::LayerRecord*>> numbers;
  for (const auto& [number, row] : inodes) numbers[number].first = &row;
  for (const auto& [number, row] : rows) numbers[number].second = &row;
  for (const auto& [number, both] : numbers) {
    if (end && number >= *end) break;
    RestoredLayer& layer = layers.emplace_back();
    layer.number_ = number;
    RETURN_IF_ERROR(layer.Describe(view, both.first, both.second));
  }
  return end;
}

Status RestoredLayer::Describe(const ReadView& view, const v1::InodeRecord* inode,
                               const v1::LayerRecord* layer) {
  ASSIGN_OR_RETURN(const auto chunks, FindChunksOf(view, number_, inode, layer));
  chunks_ = chunks.value_or(FileChunks());
  if (!matters()) return OkStatus();
  if (layer != nullptr && layer->state() != v1::LayerRecord::TOP) {
    *file_.mutable_file()->mutable_layout() = layer->layout();
    *file_.mutable_file()->mutable_runs() = layer->runs();
    file_.mutable_file()->set_generation(layer->generation());
    has_base_ = layer->below() != 0;
    return OkStatus();
  }
  writer_ = layer == nullptr ? number_ : InodeId(layer->inode());
  ASSIGN_OR_RETURN(file_,
                   layer == nullptr ? Result<v1::InodeRecord>(*inode) : LoadInode(view, writer_));
  size_bytes_ = file_.attributes().size();
  has_base_ = file_.file().layers().base() != 0;
  if (has_base_) {
    // No row says how many blocks such a chunk has, and a file without a size expects none.
    file_.mutable_attributes()->clear_size();
    file_.mutable_file()->clear_sparse();
  }
  return OkStatus();
}

Result<bool> RestoredLayer::IsWantedAbove(const ReadView& view, uint32_t index) {
  if (wanted_above_) return RunsHold(*wanted_above_, index);
  ChunkRuns wanted;
  ASSIGN_OR_RETURN(const std::vector<LayerUser> holders, FindLayerHolders(view, number_, SIZE_MAX));
  for (const LayerUser& holder : holders) {
    ASSIGN_OR_RETURN(const std::optional<v1::InodeRecord> row, FindHoldingRow(view, holder));
    if (row) AddRuns(wanted, row->file().runs());
  }
  wanted_above_ = std::move(wanted);
  return RunsHold(*wanted_above_, index);
}

Status RestoredLayer::AdoptAppends(const ReadView& view, const v1::StoredChunk& copy) {
  const v1::ChunkSummary& summary = copy.summary();
  // A truncation that the restored rows do not know may have removed the appended bytes.
  if (!summary.has_append() || summary.generation() != summary.append().generation())
    return OkStatus();
  ASSIGN_OR_RETURN(const auto writers, LoadRow<v1::ExtendRecord>(view, schema::ExtendKey(writer_)));
  if (!writers || !writers->defers_appends() || writers->sessions().empty()) return OkStatus();
  ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(view, writer_));
  v1::RecoverAppendsCommand appends;
  appends.set_inode(writer_.value);
  appends.set_session(*writers->sessions().rbegin());
  *appends.mutable_record() = summary.append();
  if (!ExtendsFile(appends, file)) return OkStatus();
  if (!has_base_) file_.mutable_attributes()->set_size(appends.record().size());
  appends_ = std::move(appends);
  return OkStatus();
}

// A part never changes, so any copy of it will do.
ChunkVerdict RestoredLayer::JudgePart(const v1::PlacementGroup* group, const ChunkCopies& copies) {
  const uint32_t index = chunks_.ChunkOf(copies.begin()->second.index());
  if (group == nullptr || !RunsHold(file_.file().runs(), index)) return {};
  if (std::exchange(last_chunk_, index) != index) parts_found_ = 0;
  if (++parts_found_ == chunks_.code.data_parts) {
    AddRun(found_, index, uint64_t{index} + 1);
    if (adopted_as_) ++verdicts_[*adopted_as_];
  }
  ChunkVerdict verdict{ChunkVerdict::Kind::kIntact, {}};
  const uint32_t most_blocks = NewestCopy(copies).summary().present_blocks();
  for (const auto& [disk, copy] : copies) {
    if (copy.summary().present_blocks() >= most_blocks) verdict.keepers.insert(disk);
  }
  return verdict;
}

Result<ChunkVerdict> RestoredLayer::Judge(const ReadView& view, const v1::PlacementGroup* group,
                                          const ChunkCopies& copies, bool is_rebuild) {
  using Kind = ChunkVerdict::Kind;
  const uint32_t index = copies.begin()->second.index();
  if (chunks_.code.is_coded()) return JudgePart(group, copies);
  if (is_frozen() && !adopted_as_ && group != nullptr && !RunsHold(file_.file().runs(), index)) {
    // A fold has brought it down, and a file above would lose it for nothing.
    ASSIGN_OR_RETURN(const bool is_wanted, IsWantedAbove(view, index));
    if (is_wanted) {
      AddRun(*file_.mutable_file()->mutable_runs(), index, uint64_t{index} + 1);
      AddRun(taken_from_above_, index, uint64_t{index} + 1);
    }
  }
  // Where the layer may have had no chunk, a fold may have linked one. That has a new stamp and its
  // old version, which would otherwise mean a truncate. So has a chunk that was trimmed to the
  // length of its last clone.
  v1::PlacementGroup before_any_write;
  const auto has_new_stamp = [&](const auto& copy) {
    return copy.second.summary().generation() > file_.file().generation();
  };
  if (is_frozen() && group != nullptr && std::ranges::any_of(copies, has_new_stamp)) {
    const bool may_be_linked = has_base_ || !RunsHold(chunks_.runs, index);
    ASSIGN_OR_RETURN(const bool is_usable,
                     may_be_linked ? true : IsWholeForAHolder(view, number_, copies));
    before_any_write = *group;
    before_any_write.clear_epoch();
    if (is_usable) group = &before_any_write;
  }
  ChunkVerdict verdict = group == nullptr ? ChunkVerdict() : JudgeChunk(file_, *group, copies);
  if (adopted_as_ && !verdict.keepers.empty()) verdict.kind = *adopted_as_;
  ++verdicts_[is_rebuild && group != nullptr ? KindInRebuild(file_, *group, copies, verdict)
                                             : verdict.kind];
  if (verdict.kind != Kind::kStray) AddRun(found_, index, uint64_t{index} + 1);
  const bool has_known_blocks = !has_base_ || verdict.kind == Kind::kStray;
  // A backup discards the appends that came after it.
  if (!is_frozen() && !verdict.keepers.empty() && (is_rebuild || verdict.kind == Kind::kIntact))
    RETURN_IF_ERROR(AdoptAppends(view, copies.at(*verdict.keepers.begin())));
  if (is_rebuild && !is_frozen() && has_known_blocks && HasGrown(file_, copies, verdict)) {
    ++grown_chunks_;
  }
  const bool is_last = !is_frozen() && index >= size_bytes_ / chunks_.layout.chunk_size();
  needs_cut_ |= is_last && verdict.kind != Kind::kIntact && !verdict.keepers.empty();
  for (const ServerId disk : verdict.keepers) {
    // A chunk cannot be read while its stamp is above the generation, which the cut raises.
    needs_cut_ |= copies.at(disk).summary().generation() > chunks_.generation;
  }
  return verdict;
}

std::optional<v1::RestoredFile> RestoredLayer::Finish(FoldedChunks& folded,
                                                      v1::RestoreCommand& command) {
  using Kind = ChunkVerdict::Kind;
  if (!is_frozen()) {
    if (appends_) *command.mutable_reconcile()->add_appends() = *appends_;
    if (needs_cut_) command.mutable_reconcile()->add_cut_files(writer_.value);
  } else if (needs_cut_ || !taken_from_above_.empty()) {
    v1::RestoreCommand::GrownLayer& grown = *command.mutable_reconcile()->add_layers();
    grown.set_id(number_.value);
    *grown.mutable_runs() = taken_from_above_;
  }
  ChunkRuns missing = RunsWithout(chunks_.runs, found_);
  const uint64_t seed = chunks_.layout.seed();
  if (has_base_ && folded.contains(seed)) missing = RunsWithout(missing, folded.at(seed));
  if (!taken_from_above_.empty()) AddRuns(folded[seed], taken_from_above_);
  v1::RestoredFile result;
  result.set_inode(number_.value);
  result.set_chunks(std::max(CountChunks(chunks_.runs), CountChunks(chunks_.shared_runs)));
  result.set_missing(CountChunks(missing));
  result.set_truncated(verdicts_[Kind::kTruncated]);
  result.set_changed(verdicts_[Kind::kChanged]);
  result.set_unverified(verdicts_[Kind::kUnverified]);
  result.set_grown(grown_chunks_);
  // If a whole layer was removed or folded, the older bytes below it show in its place.
  if (has_base_ && found_.empty() && !has_moved_)
    result.set_unverified(result.chunks() - result.missing());
  const uint64_t affected = result.missing() + result.truncated() + result.changed() +
                            result.unverified() + result.grown();
  return affected > 0 ? std::optional(result) : std::nullopt;
}

}  // namespace cairn
