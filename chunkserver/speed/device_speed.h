// Measures the block device under a disk's directory (decision 0036). It goes past the file layer
// and the page cache, and changes nothing but the file `probe`.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "cairn/v1/cluster.pb.h"
#include "common/clock.h"

namespace cairn {

// Returns the operations that a device has completed, and one more for every 128 KiB that it has
// moved. `text` is that of its file `stat` in /sys.
std::optional<uint64_t> ParseDeviceWork(std::string_view text);
// The same for the device that holds `directory`. Returns nothing if its file system names none.
std::optional<uint64_t> LoadDeviceWork(const std::string& directory);

// Each measurement returns nothing if the work of the device is not known, or does not show the
// test's own operations, because a busy device could then not be told from a slow one. Each blocks
// for about half a second at most, or while the device hangs. Thread-compatible.
class DeviceSpeed {
 public:
  using WorkCounter = std::function<std::optional<uint64_t>()>;

  DeviceSpeed(std::string directory, const Clock& clock, WorkCounter work);

  // Reads single blocks of random chunks, or the file `identity` if there is no chunk.
  std::optional<v1::Speed> MeasureReads() const;
  std::optional<v1::Speed> MeasureFlushes() const;

 private:
  // `operation` gets its number, and returns whether it has reached the device.
  std::optional<v1::Speed> Measure(size_t most_operations,
                                   const std::function<bool(size_t)>& operation) const;

  const std::string directory_;
  const Clock& clock_;
  const WorkCounter work_;
};

}  // namespace cairn
