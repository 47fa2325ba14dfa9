// What a channel and its socket are doing at one moment.
#pragma once

#include <cstdint>

#include "common/clock.h"

namespace cairn {

struct LinkState {
  bool has_calls = false;        // Some are unanswered, or wait for a connection.
  bool is_inside_frame = false;  // Only a part of a reply has arrived.
  // The rest is zero without a TCP connection. The byte counts restart with each connection.
  uint64_t sent_bytes = 0;
  uint64_t received_bytes = 0;
  bool is_sending = false;  // Bulk data is in the network, rather than held back by the receiver.
  bool is_receive_queue_short = false;  // This process keeps up with what arrives.
  Duration round_trip{};
};

LinkState ReadLinkState(int socket);

}  // namespace cairn
