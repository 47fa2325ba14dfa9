// Measures the link of another disk, by sending it bytes that it sends back (decision 0036).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "cairn/v1/cluster.pb.h"
#include "common/clock.h"
#include "monitoring/activity_counter.h"
#include "rpc/channel.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Each call of a test waits this long, and so must the channel for its connection.
inline constexpr Duration kEchoWait = std::chrono::seconds(2);

// The bytes that were sent and received so far, by the name of what has counted them.
using TrafficCounts = std::map<std::string, uint64_t>;

// Returns those of each interface but the loopback. `text` is that of /proc/net/dev.
TrafficCounts ParseInterfaceTraffic(std::string_view text);
// Returns those of this host's interfaces, and of the disk with this activity.
TrafficCounts LoadTraffic(const ActivityCounter& activity);
// Returns the largest increase of one count.
uint64_t MostTrafficBetween(const TrafficCounts& before, const TrafficCounts& after);

// Answers CHUNK_ECHO. `activity` is that of the disk, and must outlive the dispatcher.
void RegisterEcho(Dispatcher& dispatcher, const ActivityCounter& activity);

// The total is the most traffic that the other disk has counted meanwhile. If a call is not
// answered in time, it is only what was echoed, which may be nothing. Returns nothing if that disk
// refuses. Blocks for half a second if the link is slow, and for less than 7 s in any case.
std::optional<v1::Speed> MeasureLink(Channel& channel, const Clock& clock);

}  // namespace cairn
