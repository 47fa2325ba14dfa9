// Reed-Solomon coding of equally long buffers, with the Cauchy matrix of ISA-L. The matrix is part
// of the stored format (rule E5).
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "common/code_geometry.h"

namespace cairn {

// Immutable.
class ErasureCode {
 public:
  // The bytes of one part in some rows.
  struct Source {
    uint32_t part = 0;
    std::span<const std::byte> bytes;
  };
  struct Target {
    uint32_t part = 0;
    std::span<std::byte> bytes;
  };

  // REQUIRES: the geometry is valid.
  explicit ErasureCode(CodeGeometry geometry);

  // Computes any parts, data or parity, from any `data_parts` others.
  // REQUIRES: the sources are distinct, and all buffers have the same length.
  void Compute(std::span<const Source> sources, std::span<const Target> targets) const;

 private:
  const CodeGeometry geometry_;
  std::vector<unsigned char> matrix_;  // A row for each part, and a column for each data part.
};

}  // namespace cairn
