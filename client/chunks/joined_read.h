// Joins the replies to adjacent reads, such as those of the cells of a coded chunk.
#pragma once

#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "rpc/payload.h"

namespace cairn::client {

struct UnverifiedBlocks {
  Payload bytes;
  std::vector<uint32_t> crcs;
};

Payload Concatenate(const std::vector<Payload>& pieces);

// Thread-safe.
class JoinedRead {
 public:
  using Done = std::function<void(std::optional<UnverifiedBlocks>)>;

  // `done` runs once: with the first failure, or with all pieces.
  JoinedRead(size_t pieces, Done done)
      : pieces_(pieces), missing_(pieces), done_(std::move(done)) {}

  void Add(size_t piece, std::optional<UnverifiedBlocks> blocks);

 private:
  absl::Mutex mu_;
  std::vector<UnverifiedBlocks> pieces_ ABSL_GUARDED_BY(mu_);
  size_t missing_ ABSL_GUARDED_BY(mu_);
  Done done_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
