// The words in which the tests of moves and of coded layers are told.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "tests/chunkserver/replication/move_cluster.h"
#include "tests/common/require.h"
#include "tests/common/status_matchers.h"

namespace cairn {

class MovesTest : public testing::Test {
 protected:
  static constexpr uint32_t kFirstPool = MoveCluster::kFirstPool;
  static constexpr uint32_t kSecondPool = MoveCluster::kSecondPool;
  static constexpr uint32_t kCodedPool = MoveCluster::kCodedPool;
  static constexpr uint32_t kParts = MoveCluster::kCode.parts();
  static constexpr uint32_t kMiB = 1u << 20;
  static constexpr uint64_t kLayer = 20;

  static v1::BaseLayer Layer(uint64_t id, uint32_t pool) { return MoveCluster::Layer(id, pool); }
  static std::string Noise(size_t size_bytes, uint64_t seed = 1) {
    return MoveCluster::Noise(size_bytes, seed);
  }
  static ChunkId ChunkOf(uint64_t layer) { return {InodeId(layer), MoveCluster::kIndex}; }
  static v1::BaseLayer CutAt(v1::BaseLayer layer, uint32_t offset) {
    layer.set_generation(layer.generation() + 1);
    v1::Cut& cut = *layer.add_cuts();
    cut.set_generation(layer.generation());
    cut.set_length(MoveCluster::kChunkStart + offset);
    return layer;
  }

  testing::AssertionResult Shows(const MoveCluster::Route& route, const std::string& bytes,
                                 uint32_t offset = 0) {
    const Result<std::string> read = cluster_.Read(route, bytes.size(), offset);
    if (!read) return testing::AssertionFailure() << read.error().ToString();
    if (*read == bytes) return testing::AssertionSuccess();
    return testing::AssertionFailure()
           << "of " << read->size() << " bytes, the first wrong one is at "
           << std::ranges::mismatch(*read, bytes).in1 - read->begin();
  }
  // From now on the leader says that a file needs every chunk.
  void ListChunks() {
    v1::ChunkUse use;
    use.set_listed(true);
    cluster_.SetUse(use);
  }

  MoveCluster cluster_;
  // It reaches into a second stripe, so that all parts have data and the first has more.
  const std::string bytes_ = Noise(kMiB + (5 * kBlockSize));
};

}  // namespace cairn
