// The disk under a metaserver's state. It keeps every version of a row, so views cost nothing and a
// power loss can return to any write since the last sync.
#pragma once

#include <functional>
#include <memory>

#include "metaserver/store/state_home.h"
#include "tests/simulation/random.h"

namespace cairn::testing {

struct RowVersions;

class StateDisk {
 public:
  using WriteObserver = std::function<void(std::unique_ptr<ReadView> written)>;

  StateDisk();
  // The disk must outlive the result.
  std::unique_ptr<StateHome> MakeHome(WriteObserver on_write, std::function<void()> on_install);
  // Open stores and homes keep working, but no longer reach the disk. Returns the writes lost.
  uint64_t LosePower(simulation::Random& random);

 private:
  class Home;
  std::shared_ptr<RowVersions> rows_;
};

}  // namespace cairn::testing
