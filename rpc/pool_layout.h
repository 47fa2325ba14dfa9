// The groups of one generation of a pool, and which of them store a chunk: one group with all
// copies, or one group for each part. Like locate.h, this is part of the stored format.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <string>

#include "cairn/v1/common.pb.h"
#include "common/code_geometry.h"
#include "rpc/locate.h"

namespace cairn {

inline CodeGeometry GeometryOf(const v1::ErasureCode& code) {
  return {code.data_parts(), code.parity_parts()};
}

inline std::string CodeName(const v1::ErasureCode& code) {
  return fmt::format("{}+{}", code.data_parts(), code.parity_parts());
}

// Returns what the disks store for so many bytes of files.
inline uint64_t DiskBytesIn(const v1::Pool& pool, uint64_t size_bytes) {
  const CodeGeometry code = GeometryOf(pool.code());
  return code.is_coded() ? size_bytes / code.data_parts * code.parts() : size_bytes * pool.copies();
}

template <typename Place>
v1::PoolPlace PlaceOf(const Place& layout) {
  v1::PoolPlace place;
  place.set_pool(layout.pool());
  place.set_generation(layout.generation());
  return place;
}

// Both may be a Layout or a PoolPlace.
template <typename A, typename B>
bool IsSamePlace(const A& a, const B& b) {
  return a.pool() == b.pool() && a.generation() == b.generation();
}

// All layers of a file have the same seed and chunk size.
inline v1::Layout LayoutIn(const v1::PoolPlace& place, v1::Layout layout) {
  layout.set_pool(place.pool());
  layout.set_generation(place.generation());
  return layout;
}

// The neighbouring groups that hold the parts of the same chunks.
struct GroupSet {
  PgId first;
  CodeGeometry code;

  PgId At(uint32_t position) const { return PgId(first.value + (position % code.parts())); }
  uint32_t PositionOf(PgId group) const { return group.value - first.value; }
};

// Returns nullopt unless the pool is coded and has this group.
inline std::optional<GroupSet> FindSet(const v1::Pool& pool, PgId group) {
  const CodeGeometry code = GeometryOf(pool.code());
  const auto find_in = [&](const auto& generation) -> std::optional<GroupSet> {
    const uint32_t offset = group.value - generation.first_group();
    if (offset >= generation.group_count()) return std::nullopt;
    return GroupSet{PgId(group.value - (offset % code.parts())), code};
  };
  if (!code.IsValid()) return std::nullopt;
  for (const v1::PoolGeneration& earlier : pool.earlier()) {
    if (const std::optional<GroupSet> set = find_in(earlier)) return set;
  }
  return find_in(pool);
}

// The groups that store one chunk of one layer.
struct ChunkGroups {
  GroupSet set;           // Without a code, `first` is the only group.
  uint32_t rotation = 0;  // Position of part 0 in the set.

  const CodeGeometry& code() const { return set.code; }
  uint32_t count() const { return code().is_coded() ? code().parts() : 1; }
  PgId Of(uint32_t part) const { return code().is_coded() ? set.At(rotation + part) : set.first; }
  uint32_t StoredIndex(uint32_t index, uint32_t part) const {
    return code().is_coded() ? code().StoredIndex(index, part) : index;
  }

  // Returns the groups of the chunk whose part `stored_index` lies in `group` of `set`.
  static ChunkGroups Around(const GroupSet& set, PgId group, uint32_t stored_index) {
    const uint32_t parts = set.code.parts();
    return {set, (set.PositionOf(group) + parts - set.code.PartOfStored(stored_index)) % parts};
  }
};

// Returns nullopt if the generation has no groups.
inline std::optional<ChunkGroups> LocateGroups(const v1::Pool& pool, uint32_t generation,
                                               uint64_t seed, uint64_t index) {
  const GroupRange groups = GroupsOf(pool, generation);
  const CodeGeometry code = GeometryOf(pool.code());
  if (groups.count == 0) return std::nullopt;
  if (!code.is_coded()) return ChunkGroups{{LocateChunk(groups, seed, index), code}};
  if (!code.IsValid() || groups.count < code.parts()) return std::nullopt;
  const uint64_t number = MixBits(seed) + index;
  const auto set = static_cast<uint32_t>(number % (groups.count / code.parts()));
  return ChunkGroups{{PgId(groups.first + (set * code.parts())), code},
                     static_cast<uint32_t>(MixBits(number) % code.parts())};
}

inline std::optional<ChunkGroups> LocateGroups(const v1::Pool* pool, const v1::Layout& layout,
                                               uint64_t index) {
  if (pool == nullptr) return std::nullopt;
  return LocateGroups(*pool, layout.generation(), layout.seed(), index);
}

// Returns whether the layer may have the chunk.
inline bool CountsForChunk(const v1::BaseLayer& layer, uint64_t index) {
  return index >= layer.first_chunk() && (!layer.has_end_chunk() || index < layer.end_chunk());
}

}  // namespace cairn
