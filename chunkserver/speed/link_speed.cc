#include "chunkserver/speed/link_speed.h"

#include <algorithm>
#include <array>
#include <fstream>
#include <sstream>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/speed/per_second.h"
#include "rpc/peer_trust.h"

namespace cairn {
namespace {

// Echoes start small and double, so that a test takes little from a link that is already full.
constexpr size_t kFirstEchoBytes = size_t{16} << 10;
constexpr size_t kMaxEchoBytes = size_t{128} << 10;
constexpr size_t kMaxSentBytes = size_t{2} << 20;
constexpr Duration kEchoesEndAfter = std::chrono::milliseconds(500);
constexpr char kTrafficOfDisk[] = "the disk";  // No interface has a space in its name.

struct Echoes {
  BootTime began;
  uint64_t echoed_bytes = 0;
  uint64_t traffic_bytes = 0;
};

Result<TrafficCounts> FetchTraffic(Channel& channel) {
  v1::EchoRequest request;
  request.set_count_traffic(true);
  ASSIGN_OR_RETURN(const auto response, channel.Call<v1::EchoResponse>(v1::CHUNK_ECHO, request,
                                                                       Deadline::After(kEchoWait)));
  return TrafficCounts(response.traffic_bytes().begin(), response.traffic_bytes().end());
}

// `echoes` says how far it has come, also after a failure.
Status Echo(Channel& channel, const Clock& clock, Echoes& echoes) {
  Payload piece = Payload::Allocate(kMaxEchoBytes);
  std::ranges::fill(piece.writable(), std::byte{0});
  // This call also connects, which is no part of the measurement.
  ASSIGN_OR_RETURN(const TrafficCounts before, FetchTraffic(channel));
  echoes.began = clock.Now();
  for (size_t sent = 0; sent < kMaxSentBytes && clock.Now() - echoes.began < kEchoesEndAfter;) {
    const size_t size = std::clamp(sent, kFirstEchoBytes, kMaxEchoBytes);
    RETURN_IF_ERROR(channel.CallRaw(v1::CHUNK_ECHO, v1::EchoRequest(), piece.Slice(0, size),
                                    Deadline::After(kEchoWait)));
    sent += size;
    echoes.echoed_bytes = 2 * sent;
  }
  ASSIGN_OR_RETURN(const TrafficCounts after, FetchTraffic(channel));
  echoes.traffic_bytes = MostTrafficBetween(before, after);
  return OkStatus();
}

}  // namespace

TrafficCounts ParseInterfaceTraffic(std::string_view text) {
  TrafficCounts traffic;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    const size_t colon = line.rfind(':');
    if (colon == std::string::npos) continue;
    line[colon] = ' ';
    std::istringstream fields(line);
    std::string name;
    std::array<uint64_t, 9> counts{};  // The first is bytes received, the last bytes sent.
    fields >> name;
    for (uint64_t& count : counts) fields >> count;
    if (fields && name != "lo") traffic[name] = counts.front() + counts.back();
  }
  return traffic;
}

TrafficCounts LoadTraffic(const ActivityCounter& activity) {
  std::ostringstream text;
  text << std::ifstream("/proc/self/net/dev").rdbuf();
  TrafficCounts traffic = ParseInterfaceTraffic(text.str());
  const v1::ActivityCounts counts = activity.Total();
  traffic[kTrafficOfDisk] = counts.read_bytes() + counts.written_bytes();
  return traffic;
}

uint64_t MostTrafficBetween(const TrafficCounts& before, const TrafficCounts& after) {
  uint64_t most = 0;
  for (const auto& [name, bytes] : after) {
    const auto earlier = before.find(name);
    if (earlier == before.end() || earlier->second > bytes) continue;
    most = std::max(most, bytes - earlier->second);
  }
  return most;
}

void RegisterEcho(Dispatcher& dispatcher, const ActivityCounter& activity) {
  using EchoCall = Call<v1::EchoRequest, v1::EchoResponse>;
  dispatcher.Handle<v1::EchoRequest, v1::EchoResponse>(v1::CHUNK_ECHO, [&activity](
                                                                           const EchoCall& call) {
    if (!IsTrusted(call.peer())) {
      return call.Fail(Status::Error(
          ErrorCode::kPermission, "user {} is not authorized to act as a server", call.peer().uid));
    }
    v1::EchoResponse response;
    if (call.request().count_traffic()) {
      const TrafficCounts traffic = LoadTraffic(activity);
      response.mutable_traffic_bytes()->insert(traffic.begin(), traffic.end());
    }
    call.Reply(response, call.payload());
  });
}

std::optional<v1::Speed> MeasureLink(Channel& channel, const Clock& clock) {
  Echoes echoes{.began = clock.Now()};
  const Status status = Echo(channel, clock, echoes);
  const Duration time = clock.Now() - echoes.began;
  // A connection that is not made in time fails like one that is refused, only later.
  if (!status.ok() && time < kEchoWait * 9 / 10) return std::nullopt;
  v1::Speed speed;
  speed.set_test(PerSecond(echoes.echoed_bytes, time));
  speed.set_total(PerSecond(std::max(echoes.echoed_bytes, echoes.traffic_bytes), time));
  return speed;
}

}  // namespace cairn
