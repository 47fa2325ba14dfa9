#include "chunkserver/replication/core/erasure_code.h"

#include <isa-l/erasure_code.h>

#include <algorithm>

#include "chunkserver/replication/core/seeded_bug.h"
#include "common/status.h"

namespace cairn {
namespace {

constexpr size_t kTableBytesPerFactor = 32;

// ISA-L declares its inputs as mutable, but does not change them.
unsigned char* AsIsalBuffer(const std::byte* bytes) {
  return reinterpret_cast<unsigned char*>(const_cast<std::byte*>(bytes));  // NOLINT(*-const-cast)
}

}  // namespace

ErasureCode::ErasureCode(CodeGeometry geometry)
    : geometry_(geometry), matrix_(size_t{geometry.parts()} * geometry.data_parts) {
  CAIRN_CHECK(geometry.IsValid());
  const auto generate =
      ReplicationBugIs(ReplicationBug::kOtherMatrix) ? gf_gen_rs_matrix : gf_gen_cauchy1_matrix;
  generate(matrix_.data(), static_cast<int>(geometry.parts()),
           static_cast<int>(geometry.data_parts));
}

void ErasureCode::Compute(std::span<const Source> sources, std::span<const Target> targets) const {
  const size_t width = geometry_.data_parts;
  CAIRN_CHECK(sources.size() == width);
  if (targets.empty()) return;
  const size_t length = targets.front().bytes.size();

  std::vector<unsigned char> known(width * width);
  std::vector<unsigned char*> inputs;
  for (const Source& source : sources) {
    CAIRN_CHECK(source.part < geometry_.parts() && source.bytes.size() == length);
    std::copy_n(&matrix_[source.part * width], width, &known[inputs.size() * width]);
    inputs.push_back(AsIsalBuffer(source.bytes.data()));
  }
  std::vector<unsigned char> inverse(width * width);
  CAIRN_CHECK(gf_invert_matrix(known.data(), inverse.data(), static_cast<int>(width)) == 0);

  // The inverse yields the data from the sources, and a target's row yields it from the data.
  std::vector<unsigned char> factors;
  std::vector<unsigned char*> outputs;
  for (const Target& target : targets) {
    CAIRN_CHECK(target.part < geometry_.parts() && target.bytes.size() == length);
    for (size_t column = 0; column < width; ++column) {
      unsigned char sum = 0;
      for (size_t i = 0; i < width; ++i) {
        sum ^= gf_mul(matrix_[(target.part * width) + i], inverse[(i * width) + column]);
      }
      factors.push_back(sum);
    }
    outputs.push_back(AsIsalBuffer(target.bytes.data()));
  }
  const auto rows = static_cast<int>(targets.size());
  std::vector<unsigned char> tables(factors.size() * kTableBytesPerFactor);
  ec_init_tables(static_cast<int>(width), rows, factors.data(), tables.data());
  ec_encode_data(static_cast<int>(length), static_cast<int>(width), rows, tables.data(),
                 inputs.data(), outputs.data());
}

}  // namespace cairn
