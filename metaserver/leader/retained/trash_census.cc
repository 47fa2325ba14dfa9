#include "metaserver/leader/retained/trash_census.h"

#include <algorithm>

#include "metaserver/leader/retained/layer_viewers.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "metaserver/machine/trash/trash_selection.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/change_set.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

constexpr size_t kMaxVictimsOfShare = 50'000;
// A file that would free less than a tenth of its size goes only when a disk is full.
constexpr uint64_t kLeastFreedFraction = 10;
constexpr int kMaxLayersMeasured = 256;
// A tally must outlast the next urgent pass and the rest before it.
constexpr Duration kShortestTallyLife = std::chrono::milliseconds(2500);
constexpr int kTallyLifePerWork = 6;

class TrashCensus {
 public:
  TrashCensus(const ScanParts& parts, const PacedScan& scan) : parts_(parts), scan_(scan) {}

  Status AddPage(const ReadView& view, const PacedScan::Page<v1::QueuedTrash>& page) {
    ASSIGN_OR_RETURN(map_, parts_.maps.Get());
    ASSIGN_OR_RETURN(restores_, RunningRestores::Load(view));
    files_.clear();
    prunes_.clear();
    claims_.clear();
    for (const auto& [key, queued] : page) AddEntry(view, key, queued);
    const auto hidden =
        CountHiddenBlocks(*map_, parts_.fold, prunes_, [&] { return scan_.IsWanted(); });
    for (size_t i = 0; i < hidden.size(); ++i) {
      File& file = files_[claims_[i].file];
      file.is_measured &= hidden[i].is_complete;
      const uint64_t bytes = DiskBytesOf(*map_, prunes_[i].layout, hidden[i].size_bytes);
      file.victim.disk_bytes += bytes / claims_[i].sharers;
      if (claims_[i].sharers == 1) file.own_bytes += bytes;
      if (claims_[i].sharers > 1 && bytes > file.common_bytes) {
        file.common = claims_[i];
        file.common_bytes = bytes;
      }
    }
    v1::Command command;
    for (File& file : files_) Record(file, *command.mutable_trash()->mutable_recount());
    if (command.trash().recount().files().empty()) return OkStatus();
    return StatusOfOutcome(parts_.state.ProposeAndWait(std::move(command)));
  }

  TrashTally Take() {
    for (auto& [layer, family] : families_) AddVictim(family.merged);
    return std::move(tally_);
  }

 private:
  struct Claim {
    size_t file = 0;
    size_t sharers = 1;
    InodeId layer;
  };
  struct File {
    v1::TrashEntry entry;
    uint64_t stored_bytes = 0;
    uint64_t allocated_bytes = 0;  // Of all copies.
    bool is_measured = true;
    bool is_protected = false;
    bool is_shared = false;  // A snapshot or a live file sees some of its layers.
    TrashVictim victim;
    uint64_t own_bytes = 0;
    Claim common;  // The largest of the layers that it shares with other files in the trash.
    uint64_t common_bytes = 0;
  };
  // Clones that free little unless they all go. They count at the last of them, as hard links do.
  struct Family {
    size_t seen = 0;
    File merged;
  };

  // A file with hard links counts at its last entry, because only all together free it.
  void AddEntry(const ReadView& view, const std::string& key, const v1::QueuedTrash& queued) {
    const v1::TrashedName name = FindTrashedName(view, InodeId(queued.directory()), queued.name());
    const auto entry = std::ranges::find_if(
        name.entries(), [&](const v1::TrashEntry& each) { return TrashQueueKey(each) == key; });
    if (entry == name.entries().end()) return;
    const std::optional<v1::TrashedInode> kept = FindTrashedInode(view, InodeId(entry->inode()));
    if (!kept || !kept->has_inode()) return;
    File& file = linked_[entry->inode()];
    file.is_protected |= entry->is_protected() || restores_.MayNeed(*entry);
    v1::TrashCommand::Erase::Entry& link = file.victim.entries.emplace_back();
    link.set_directory(queued.directory());
    link.set_name(queued.name());
    link.set_id(entry->id());
    if (file.victim.entries.size() < kept->entries()) return;

    file.entry = *entry;
    file.allocated_bytes =
        DiskBytesOf(*map_, kept->inode().file().layout(), SummaryOf(kept->inode()).allocated_bytes);
    file.stored_bytes = kept->disk_bytes();
    const v1::Pool* pool = map_->FindPool(PoolId(kept->inode().file().layout().pool()));
    if (pool != nullptr) file.victim.disk_class = pool->disk_class();
    files_.push_back(std::move(file));
    linked_.erase(entry->inode());
    files_.back().is_measured = AddLayers(view, kept->inode()).ok();
  }

  Status AddLayers(const ReadView& view, const v1::InodeRecord& inode) {
    InodeId id(inode.file().layers().base());
    for (int depth = 0; id != InodeId() && depth < kMaxLayersMeasured; ++depth) {
      ASSIGN_OR_RETURN(const v1::LayerRecord layer, LoadLayer(view, id));
      const v1::Pool* pool = map_->FindPool(PoolId(layer.layout().pool()));
      if (pool != nullptr) files_.back().victim.disk_class = pool->disk_class();
      if (depth == 0 && layer.users() == 1 && layer.below() == 0) {  // The usual case.
        files_.back().victim.disk_bytes =
            DiskBytesOf(*map_, layer.layout(), SummaryOf(inode).allocated_bytes);
        break;
      }
      ASSIGN_OR_RETURN(std::vector<LayerViewer> others, FindViewers(view, id));
      const size_t sharers = std::erase_if(others, [](const LayerViewer& viewer) {
        return viewer.user.kind == LayerUser::Kind::kTrash;
      });
      files_.back().is_shared |= !others.empty();
      std::optional<LayerFold> prune = MakePrune(id, layer, others);
      if (!prune || sharers == 0) break;
      prunes_.push_back(*std::move(prune));
      claims_.push_back({files_.size() - 1, sharers, id});
      id = InodeId(layer.below());
    }
    return OkStatus();
  }

  void Record(File& file, v1::TrashCommand::Recount& recount) {
    uint64_t& bytes = file.victim.disk_bytes;
    if (!file.is_measured) bytes = std::max(bytes, file.stored_bytes);
    if (bytes != file.stored_bytes) {
      v1::TrashCommand::Recount::File& corrected = *recount.add_files();
      corrected.set_inode(file.entry.inode());
      corrected.set_disk_bytes(bytes);
    }
    const uint64_t little = file.allocated_bytes / kLeastFreedFraction;
    file.is_protected |= file.is_shared && std::max(bytes, file.common_bytes) < little;
    if (file.common_bytes == 0) return AddVictim(file);
    Family& family = families_[file.common.layer];
    file.own_bytes < little ? Merge(file, family.merged) : AddVictim(file);
    if (++family.seen < file.common.sharers) return;
    AddVictim(family.merged);
    families_.erase(file.common.layer);
  }

  static void Merge(File& file, File& merged) {
    merged.entry = file.entry;
    merged.victim.disk_class = file.victim.disk_class;
    merged.is_protected |= file.is_protected;
    merged.victim.disk_bytes += file.victim.disk_bytes;
    std::ranges::move(file.victim.entries, std::back_inserter(merged.victim.entries));
  }

  void AddVictim(File& file) {
    if (file.victim.disk_bytes == 0) return;
    TrashShare& share = file.is_protected ? tally_.last_resort : tally_.by_owner[file.entry.uid()];
    share.disk_bytes += file.victim.disk_bytes;
    if (!file.victim.disk_class.empty())
      tally_.bytes_by_class[file.victim.disk_class] += file.victim.disk_bytes;
    if (++listed_[{&share, file.victim.disk_class}] <= kMaxVictimsOfShare)
      share.oldest.push_back(std::move(file.victim));
  }

  const ScanParts& parts_;
  const PacedScan& scan_;
  TrashTally tally_;
  std::map<std::pair<const TrashShare*, std::string>, size_t> listed_;  // Victims, by class.
  std::map<uint64_t, File> linked_;     // By inode. Further entries of these are to come.
  std::map<InodeId, Family> families_;  // By their common layer.
  // The rest belongs to the current page. Each prune has a claim.
  std::shared_ptr<const MapSnapshot> map_;
  RunningRestores restores_;
  std::vector<File> files_;
  std::vector<LayerFold> prunes_;
  std::vector<Claim> claims_;
};

}  // namespace

Result<TrashTally> CountTrash(const ScanParts& parts, const PacedScan& scan) {
  const BootTime began = parts.clock.Now();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*parts.state.View()));
  TrashCensus census(parts, scan);
  RETURN_IF_ERROR(scan.ForEachPage<v1::QueuedTrash>(
      schema::TrashQueuePrefix(/*is_large=*/true),
      schema::TrashQueueKey(/*is_large=*/true, state.books().trash().large().first_due_ms(), 0),
      std::bind_front(&TrashCensus::AddPage, &census)));
  TrashTally tally = census.Take();
  const BootTime now = parts.clock.Now();
  tally.valid_until = now + kShortestTallyLife + (now - began) * kTallyLifePerWork;
  return tally;
}

}  // namespace cairn
