#include "metaserver/machine/layers/move_choice.h"

#include <algorithm>
#include <utility>

#include "metaserver/machine/layers/move_wishes.h"
#include "namespace/runs.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

// Coded layers are merged when this part of their bytes is hidden.
constexpr uint64_t kHiddenPartForMerge = 8;
// So many are also merged when the lowest is at most so many times as large as the rest. Sizes then
// grow geometrically downwards, which bounds both the layers and the rewriting.
constexpr size_t kLayersForMerge = 5;
constexpr uint64_t kSizeRatioForMerge = 3;

struct ChainLink {
  InodeId id;
  v1::LayerRecord layer;
};

// Returns the file, snapshot or trash entry that alone shows the layer, if there is one.
SoleUser FindOwner(const ReadView& view, SoleUser sole) {
  for (size_t depth = 0; sole.layer && depth < kMaxMoveSources; ++depth) {
    sole = FindSoleUser(view, sole.user.id, *sole.layer).value_or(SoleUser());
  }
  return sole;
}

// A destination without a generation is a later pool, which may be coded.
bool FitsInto(const ChainLink& link, const v1::PoolPlace& place) {
  return CountMoves(link.id) < kMaxMovesOfLayer &&
         (place.generation() != 0 || EndOfRuns(link.layer.runs()) <= kMaxCodedChunks);
}

// Returns the layer, and those below it that only it shows and that pass the test.
template <typename Test>
Result<std::vector<ChainLink>> ListChain(const ReadView& view, ChainLink highest,
                                         const Test& test) {
  std::vector<ChainLink> chain{std::move(highest)};
  while (chain.size() < kMaxMoveSources && chain.back().layer.below() != 0) {
    ChainLink next{InodeId(chain.back().layer.below()), {}};
    ASSIGN_OR_RETURN(next.layer, LoadLayer(view, next.id));
    if (next.layer.users() != 1 || next.layer.state() != v1::LayerRecord::FROZEN) break;
    ASSIGN_OR_RETURN(const bool is_copied, IsBeingCopiedDown(view, next.id, next.layer));
    if (is_copied || next.layer.moves_to() != 0 || !test(next)) break;
    chain.push_back(std::move(next));
  }
  return chain;
}

// A restore puts a moved layer below its origin (rule E10). It has the number that a move of the
// origin alone would take, so it comes along.
Result<MoveChoice> MakeChoice(const ReadView& view, const std::vector<ChainLink>& chain,
                              size_t count, const v1::PoolPlace& place) {
  MoveChoice choice{{}, place};
  if (count == 0) return choice;
  for (size_t i = 0; i + 1 < count; ++i) choice.sources.push_back(chain[i].id);
  const ChainLink& lowest = chain[count - 1];
  ASSIGN_OR_RETURN(const auto same_origin, ListChain(view, lowest, [&](const ChainLink& next) {
                     return OriginOf(next.id) == OriginOf(lowest.id) && FitsInto(next, place);
                   }));
  for (const ChainLink& link : same_origin) choice.sources.push_back(link.id);
  return choice;
}

// The layers below are older, so those that lie elsewhere come along.
Result<MoveChoice> ChooseMoveTo(const ReadView& view, const ChainLink& link,
                                const v1::PoolPlace& place) {
  if (!FitsInto(link, place)) return MoveChoice();
  ASSIGN_OR_RETURN(const auto chain, ListChain(view, link, [&](const ChainLink& next) {
                     return !LiesIn(next.layer.layout(), place) && FitsInto(next, place);
                   }));
  return MakeChoice(view, chain, chain.size(), place);
}

// A layer in the place for writes gets its turn by becoming the top again, unless it is buried.
bool IsMisplaced(const v1::LayerRecord& layer, const SoleUser& sole, const v1::InodeRecord& owner) {
  const v1::PoolPlace destination = DestinationOf(owner);
  if (LiesIn(layer.layout(), destination) || owner.attributes().links() == 0) return false;
  return !IsSamePlace(layer.layout(), WritePlaceOf(owner.file())) ||
         (sole.layer && IsSettledLayer(*sole.layer) && LiesIn(sole.layer->layout(), destination));
}

// Returns how many layers from the top of the chain are worth merging. The bytes that upper layers
// have stored without adding to the file hide others. Those may lie below the chain, which costs a
// merge of at most a few times their size.
size_t CountWorthMerging(const std::vector<ChainLink>& chain, std::optional<uint64_t> limit,
                         bool with_tidying) {
  const uint64_t shown = ShownBytesWithin(chain.front().layer, limit);
  size_t count = 0;
  uint64_t above = 0;
  for (size_t i = 0; i < chain.size(); ++i) {
    const v1::LayerRecord& layer = chain[i].layer;
    const uint64_t written = above + layer.shown_bytes();
    const uint64_t hidden = written - std::min(written, shown);
    const bool frees_space =
        hidden > 0 && hidden >= (above + layer.stored_bytes()) / kHiddenPartForMerge;
    const bool is_deep =
        i + 1 >= kLayersForMerge && above >= layer.stored_bytes() / kSizeRatioForMerge;
    if (frees_space || (is_deep && with_tidying)) count = i + 1;
    above += layer.stored_bytes();
  }
  return count;
}

// A move can only be taken over with all its sources.
Result<bool> MayJoinForcedMerge(const ReadView& view, const ChainLink& link, bool is_highest) {
  const v1::LayerRecord& layer = link.layer;
  const bool is_moving = layer.state() == v1::LayerRecord::MOVING;
  if (layer.state() != v1::LayerRecord::FROZEN && !is_moving) return false;
  ASSIGN_OR_RETURN(const bool is_copied, IsBeingCopiedDown(view, link.id, layer));
  if (is_copied || !is_highest) return !is_copied && layer.users() == 1;
  if (is_moving || layer.users() == 0 || layer.moves_to() == 0) {
    return !is_moving && layer.users() > 0;
  }
  ASSIGN_OR_RETURN(const v1::LayerRecord target, LoadLayer(view, InodeId(layer.moves_to())));
  return !target.sources().empty() && target.sources(0) == link.id.value;
}

Result<MoveChoice> ChooseMerge(const ReadView& view, ChainLink link, SoleUser sole) {
  v1::PoolPlace place;
  place.set_pool(link.layer.layout().pool());
  const auto belongs = [&](const ChainLink& each) {
    return IsSettledLayer(each.layer) && LiesIn(each.layer.layout(), place) &&
           FitsInto(each, place);
  };
  if (!belongs(link)) return MoveChoice();
  for (size_t count = 1; sole.layer && count < kMaxMoveSources; ++count) {
    ChainLink upper{sole.user.id, *sole.layer};
    if (!belongs(upper)) break;
    link = std::move(upper);
    ASSIGN_OR_RETURN(sole, FindSoleUser(view, link.id, link.layer));
  }
  ASSIGN_OR_RETURN(const auto chain, ListChain(view, link, belongs));
  const std::optional<uint64_t> limit = LimitOfUser(sole);
  Result<MoveChoice> choice =
      MakeChoice(view, chain, CountWorthMerging(chain, limit, /*with_tidying=*/true), place);
  if (choice)
    choice->is_only_tidying = CountWorthMerging(chain, limit, /*with_tidying=*/false) == 0;
  return choice;
}

}  // namespace

bool IsSettledLayer(const v1::LayerRecord& layer) {
  return layer.state() == v1::LayerRecord::FROZEN && layer.moves_to() == 0 && !HasDueWish(layer);
}

std::optional<uint64_t> LimitOfUser(const SoleUser& sole) {
  if (sole.file && sole.file->file().layers().has_base_length()) {
    return sole.file->file().layers().base_length();
  }
  const bool may_change = sole.layer && sole.layer->state() == v1::LayerRecord::FROZEN;
  if (may_change && sole.layer->has_below_length()) return sole.layer->below_length();
  return std::nullopt;
}

uint64_t ShownBytesWithin(const v1::LayerRecord& layer, std::optional<uint64_t> limit) {
  const uint64_t chunks = CountChunks(layer.required());
  if (!limit || chunks == 0) return layer.shown_bytes();
  const uint64_t chunk_size = layer.layout().chunk_size();
  const uint64_t cut =
      CountChunks(RunsFrom(layer.required(), (*limit + chunk_size - 1) / chunk_size));
  return std::min(layer.shown_bytes() - (layer.shown_bytes() / chunks * cut), *limit + kBlockSize);
}

Result<MoveChoice> ChooseMove(const ReadView& view, InodeId id, const v1::LayerRecord& layer,
                              const SoleUser& sole) {
  const SoleUser owner = FindOwner(view, sole);
  if (owner.user.kind == LayerUser::Kind::kTrash) return MoveChoice();
  if (HasDueWish(layer)) return ChooseMoveTo(view, {id, layer}, layer.wanted());
  if (owner.file && IsMisplaced(layer, sole, *owner.file)) {
    return ChooseMoveTo(view, {id, layer}, DestinationOf(*owner.file));
  }
  if (layer.has_code()) return ChooseMerge(view, {id, layer}, sole);
  // Replicas in two generations of one pool cannot be folded in place.
  if (!sole.layer || !IsSettledLayer(*sole.layer)) return MoveChoice();
  const v1::Layout& upper = sole.layer->layout();
  if (upper.pool() != layer.layout().pool() || IsSamePlace(upper, layer.layout())) {
    return MoveChoice();
  }
  return ChooseMoveTo(view, {id, layer}, PlaceOf(upper));
}

Result<MoveChoice> ChooseForcedMerge(const ReadView& view, InodeId highest, InodeId lowest,
                                     const v1::PoolPlace& place) {
  MoveChoice choice{{}, place};
  bool has_lowest = false;
  for (InodeId id = highest; choice.sources.size() < kMaxMoveSources;) {
    ASSIGN_OR_RETURN(const std::optional<v1::LayerRecord> layer, FindLayer(view, id));
    if (!layer) break;
    const ChainLink link{id, *layer};
    ASSIGN_OR_RETURN(const bool may_join, MayJoinForcedMerge(view, link, id == highest));
    if (!may_join || !FitsInto(link, place)) break;
    choice.sources.push_back(id);
    has_lowest |= id == lowest;
    id = InodeId(layer->below());
    if (has_lowest && layer->moves_to() == 0 && OriginOf(id) != OriginOf(link.id)) return choice;
  }
  return Fail(ErrorCode::kBusy, "layers {} to {} cannot be merged now", highest, lowest);
}

}  // namespace cairn
