// Shows the inodes of snapshots beside the live ones, under the numbers of
// namespace/snapshot_ids.h. So all that reads inodes, names and extended attributes works in a
// snapshot unchanged. Pure.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "cairn/v1/snapshot_records.pb.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// A directory with snapshots also has the name `.snapshots`, unless a real one is there. No scan
// shows it. The inodes of a snapshot that is not ready are absent. Other keys cost nothing more.
// Thread-safe. `live` must outlive it.
class PastView final : public ReadView {
 public:
  using Visit = std::function<bool(std::string_view key, std::string_view value)>;

  enum class Shows { kReady, kAlsoUnfinished };

  explicit PastView(const ReadView& live, Shows shows = Shows::kReady)
      : live_(live), shows_(shows) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override;
  Status Scan(std::string_view prefix, std::string_view from, const Visit& visit) const override;

 private:
  const ReadView& live_;
  const Shows shows_;
};

}  // namespace cairn
