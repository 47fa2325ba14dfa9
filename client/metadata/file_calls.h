// Makes calls of the service Files for the programs on this mount, which have no certificate.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "cairn/v1/common.pb.h"
#include "cairn/v1/methods.pb.h"
#include "client/metadata/delegation.h"
#include "client/metadata/leader_channel.h"

namespace cairn::client {

// Thread-safe. Its arguments must outlive it.
class FileCalls {
 public:
  // It gets the serialized response, and may run on any thread.
  using Done = std::function<void(Result<std::string>)>;

  FileCalls(ChannelPool& channels, LeaderChannel& leader, Delegation& delegation, Duration timeout)
      : channels_(channels), leader_(leader), delegation_(delegation), timeout_(timeout) {}

  // The caller and the inode replace those of the serialized request. Returns kUnimplemented for a
  // method of any other service.
  //
  // A call that waits for changes holds no thread. It is tried only once, so after kUnavailable the
  // program makes one that does not wait. Such a call finds the leader, and sees what this mount
  // has queued.
  void Call(v1::Method method, const v1::Caller& caller, InodeId inode, std::string_view request,
            const Done& done);

 private:
  template <typename Request>
  void Forward(v1::Method method, const v1::Caller& caller, InodeId inode, std::string_view bytes,
               const Done& done);

  ChannelPool& channels_;
  LeaderChannel& leader_;
  Delegation& delegation_;
  const Duration timeout_;
};

}  // namespace cairn::client
