#include "chunkserver/replication/peers/peers.h"

#include <utility>

namespace cairn {

Result<std::shared_ptr<Channel>> ChannelPeers::Find(ServerId server, Traffic traffic) {
  const std::optional<ServerLocation> location = table_.Locate(server);
  if (location.has_value() && !closed_) return ChannelTo(*location, traffic);
  return Fail(ErrorCode::kUnavailable, "the address of server {} is not known", server);
}

void ChannelPeers::Close() {
  closed_ = true;
  for (const ServerLocation& location : table_.Servers()) {
    for (const Traffic traffic : {Traffic::kSmall, Traffic::kBulk, Traffic::kFetch}) {
      ChannelTo(location, traffic)->Close();
    }
  }
}

// Behind its address there may be other disks, or another process by now.
std::shared_ptr<Channel> ChannelPeers::ChannelTo(const ServerLocation& location, Traffic traffic) {
  return channels_.Get(ChooseAddress(location.frames), location.id, traffic);
}

void ChannelPeers::CallAsync(ServerId to, v1::Method method,
                             const google::protobuf::MessageLite& request, Payload payload,
                             Deadline deadline, Channel::Callback done) {
  const Result<std::shared_ptr<Channel>> channel = Find(to, Traffic::kSmall);
  if (!channel.has_value()) return done(Fail(channel.error()));
  (*channel)->CallAsync(method, request, std::move(payload), deadline, std::move(done));
}

void ChannelPeers::CallBulkAsync(ServerId to, v1::Method method,
                                 const google::protobuf::MessageLite& request, Payload payload,
                                 Deadline deadline, Channel::Callback done) {
  const bool fetches = method == v1::CHUNK_FETCH_BLOCKS || method == v1::CHUNK_READ_LAYER;
  const Result<std::shared_ptr<Channel>> channel =
      Find(to, fetches ? Traffic::kFetch : Traffic::kBulk);
  if (!channel.has_value()) return done(Fail(channel.error()));
  (*channel)->CallAsync(method, request, std::move(payload), deadline, std::move(done));
}

Result<RawReply> ChannelPeers::CallRaw(ServerId to, v1::Method method,
                                       const google::protobuf::MessageLite& request,
                                       Payload payload, Deadline deadline, Traffic traffic) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Channel> channel, Find(to, traffic));
  return channel->CallRaw(method, request, std::move(payload), deadline);
}

}  // namespace cairn
