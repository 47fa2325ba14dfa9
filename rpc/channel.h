// The calling side of the frame carrier.
#pragma once

#include <google/protobuf/message_lite.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/hello.pb.h"
#include "cairn/v1/methods.pb.h"
#include "common/clock.h"
#include "common/fault_plan.h"
#include "common/status.h"
#include "rpc/address.h"
#include "rpc/link_state.h"
#include "rpc/payload.h"
#include "rpc/tls.h"

namespace cairn {

// An answer whose body is not parsed yet.
struct RawReply {
  std::string body;
  Payload payload;

  template <typename Response>
  Result<Response> Parse() const {
    Response response;
    if (!response.ParseFromString(body)) {
      return Fail(ErrorCode::kCorruption, "cannot parse the response as {}",
                  response.GetTypeName());
    }
    return response;
  }
};

// One server, one connection, many calls in flight. Connects when first used and again after a
// failure (the name is resolved anew each time); a call never waits past its deadline, though
// progress may restart that (call_progress.h). Calls are sent in the order they are made. Nothing
// is retried here: a broken connection fails its calls with kUnavailable, and the caller alone
// knows whether trying again is safe. Thread-safe.
class Channel {
 public:
  using Callback = std::function<void(Result<RawReply>)>;
  virtual ~Channel() = default;

  // Blocks this thread until the answer. A caller that is alone reads its own answer off the
  // socket: no other thread is woken.
  virtual Result<RawReply> CallRaw(v1::Method method, const google::protobuf::MessageLite& request,
                                   Payload payload, Deadline deadline) = 0;

  struct Attempt {
    Result<RawReply> reply;
    bool may_have_arrived = true;  // It is false if there was no connection to send it on.
  };
  // Works like CallRaw, for a caller who must know whether a failed request may have run.
  virtual Attempt TryCall(v1::Method method, const google::protobuf::MessageLite& request,
                          Payload payload, Deadline deadline) {
    return {CallRaw(method, request, std::move(payload), deadline)};
  }

  // Returns once the request is on its way or queued (connecting may block, bounded by the
  // deadline). `done` runs exactly once, on a thread of the poller or, when sending fails, on this
  // one; it must not block.
  virtual void CallAsync(v1::Method method, const google::protobuf::MessageLite& request,
                         Payload payload, Deadline deadline, Callback done) = 0;

  // Works like CallRaw, but returns nothing once `patience` has passed. The call then goes on as if
  // CallAsync had made it, with `late` as its callback.
  virtual std::optional<Result<RawReply>> CallOrDetach(v1::Method method,
                                                       const google::protobuf::MessageLite& request,
                                                       Deadline deadline, Deadline patience,
                                                       Callback late) = 0;

  template <typename Response>
  Result<Response> Call(v1::Method method, const google::protobuf::MessageLite& request,
                        Deadline deadline) {
    ASSIGN_OR_RETURN(RawReply reply, CallRaw(method, request, {}, deadline));
    return reply.Parse<Response>();
  }

  virtual const Address& address() const = 0;
  // What the peer said of itself; empty before the first connect.
  virtual v1::Hello peer() const = 0;
  // Network round trip when the latest connection was made; zero if it is unknown.
  virtual Duration round_trip() const { return Duration::zero(); }
  virtual LinkState link_state() const { return {}; }
  // Fails the calls under way with kCancelled and refuses new ones.
  virtual void Close() = 0;
  // A mount makes its first channels before it knows its cluster. From its next connection on, a
  // channel that was made without a cluster id refuses every other cluster.
  virtual void PinCluster(const std::string& cluster_id) = 0;
};

class Poller;

struct ChannelOptions {
  // Stands in for the system's resolver in tests: "IP" strings for a host name.
  using Resolver = std::function<Result<std::vector<std::string>>(const std::string& host)>;

  v1::Hello hello;
  std::shared_ptr<const TlsContext> tls;  // null: plain TCP, for tests and benchmarks only
  Duration connect_timeout = std::chrono::seconds(5);
  // A peer whose host acknowledges nothing for so long is connected to anew. TCP repeats what was
  // lost at intervals that double, so this is also how late a network may be noticed to be back.
  Duration silence = std::chrono::seconds(10);
  // Returns whether the owner's own transfers fill its link. Seconds of delay then mean a queue and
  // not a cut, so a connection is kept longer. May be null.
  std::function<bool()> is_link_busy = nullptr;
  // If set, only CallRaw waits for a TCP connection. The other calls queue up for a thread that
  // connects, and a call that cannot be sent is answered there. The owner must call Close().
  bool connects_in_background = false;
  // A connection that carries no call for so long is closed, at the latest after twice this time.
  // The next call connects anew. Zero keeps it for ever.
  Duration idle_life = Duration::zero();
  FaultPlan* faults = nullptr;
  Resolver resolver;  // null: the system's
  // Hears how each attempt to connect has ended, unless its caller's time was too short to tell.
  // On the caller's thread; must not block.
  std::function<void(const Address&, const Status& outcome, BootTime began)> on_connect = nullptr;
};

std::shared_ptr<Channel> MakeChannel(Address address, ChannelOptions options,
                                     std::shared_ptr<Poller> poller);

}  // namespace cairn
