// Ordered rows on disk or in memory: what the state machine needs from a store and no more.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Thread-safe; one writer at a time.
class KvStore {
 public:
  virtual ~KvStore() = default;
  virtual std::unique_ptr<ReadView> View() = 0;
  // All or nothing. Durable on return when `sync`, together with everything written before.
  virtual Status Write(const RowChanges& changes, bool sync) = 0;
  // Another store has taken its place: what it keeps on disk goes when its last view does. Nothing
  // is written any more.
  virtual void Discard() {}
};

// `unclean_boot`: the machine booted since the store was closed cleanly (rule M2).
Result<std::unique_ptr<KvStore>> OpenLevelDbStore(const std::string& directory, bool unclean_boot);

}  // namespace cairn
