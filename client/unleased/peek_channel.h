// Sends a Peek to whichever metaserver answers, so that readers spread over the group and outlast
// its quorum.
#pragma once

#include <atomic>

#include "cairn/v1/metadata.pb.h"
#include "client/metadata/session.h"

namespace cairn::client {

struct Peeked {
  v1::PeekResponse response;
  SessionId reader;  // Its tokens are for this session.
  BootTime asked;
  BootTime answered;
};

// It begins with a random metaserver, and stays with one for as long as that answers. Thread-safe.
class PeekChannel {
 public:
  PeekChannel(ChannelPool& channels, LeaderChannel& leader, Session& session);

  // Asks each metaserver at most once, and returns the first final answer.
  Result<Peeked> AskAny(v1::PeekRequest& request, Deadline deadline);
  // Asks the one that is thought to lead, once.
  Result<Peeked> AskLeader(v1::PeekRequest& request);

 private:
  Result<Peeked> Ask(const Address& address, v1::PeekRequest& request, Deadline deadline);

  ChannelPool& channels_;
  LeaderChannel& leader_;
  Session& session_;
  std::atomic<size_t> preferred_;
  std::atomic<Duration> patience_;  // It grows while every metaserver is too slow for it.
};

}  // namespace cairn::client
