// Makes calls of the service Files for the programs on this mount, which have no certificate.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "cairn/v1/common.pb.h"
#include "cairn/v1/methods.pb.h"
#include "client/file_system.h"
#include "client/metadata/delegation.h"
#include "client/metadata/leader_channel.h"
#include "client/metadata/session.h"
#include "client/metadata/user_threads.h"

namespace cairn::client {

// Thread-safe. Its arguments must outlive it.
class FileCalls {
 public:
  // It gets the serialized response, and may run on any thread.
  using Done = std::function<void(Result<std::string>)>;

  FileCalls(LeaderChannel& leader, const Session& session, Delegation& delegation, Duration timeout)
      : leader_(leader), session_(session), delegation_(delegation), timeout_(timeout) {}

  // The caller, the inode and the barriers replace those of the serialized request. Returns
  // kUnimplemented for a method of any other service.
  //
  // A call that waits for changes holds no thread. It is tried only once, so after kUnavailable the
  // program makes one that does not wait. Such a call finds the leader, and sees what this mount
  // has queued.
  //
  // A call that changes anything must pass `admit`. It waits on another thread than the caller's,
  // because the leader may first need this mount to write back.
  void Call(ChannelPool& channels, v1::Method method, const v1::Caller& caller,
            const CallOrigin& origin, std::string_view request,
            const std::function<Status()>& admit, const Done& done);
  // Waits for the changes that are under way. Those that have not begun get no answer.
  void Stop() { threads_.Stop(); }

 private:
  using Message = google::protobuf::MessageLite;

  bool IsBehindBacklog(const Status& error) const;
  Result<std::string> Read(v1::Method method, const Message& request);
  Result<std::string> Change(v1::Method method, const Message& request, Deadline deadline);

  LeaderChannel& leader_;
  const Session& session_;
  Delegation& delegation_;
  const Duration timeout_;
  UserThreads threads_;
};

}  // namespace cairn::client
