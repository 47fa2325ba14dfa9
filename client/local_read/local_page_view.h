// A read-only mapping of the shared page in which a chunkserver publishes its lease and its change
// counters (rpc/local_page_layout.h).
#pragma once

#include <memory>
#include <optional>

#include "common/clock.h"
#include "common/descriptor.h"
#include "common/status.h"
#include "rpc/local_page_layout.h"

namespace cairn::client {

// Thread-safe. The page stays readable after the server exits, and does not show that it has
// exited.
class LocalPageView {
 public:
  // Returns kCorruption if the file is not a page of a supported version.
  static Result<std::unique_ptr<LocalPageView>> Map(const Descriptor& file);
  ~LocalPageView();
  LocalPageView(const LocalPageView&) = delete;
  LocalPageView& operator=(const LocalPageView&) = delete;

  // Returns how many changes of the chunk have begun.
  uint64_t ChunkChange(ChunkId id) const;
  // Returns the same count, or nullopt while a change is in progress.
  std::optional<uint64_t> QuietChange(ChunkId id) const;
  uint64_t GroupChange(PgId group) const;
  bool LeaseHolds(BootTime now) const;

 private:
  explicit LocalPageView(const LocalPageLayout* page) : page_(page) {}
  const LocalPageLayout* const page_;
};

}  // namespace cairn::client
