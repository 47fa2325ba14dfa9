// Calls one server process itself, and not whichever metaserver leads.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/connection/admin_client.h"
#include "rpc/channel_pool.h"

namespace cairn {

struct ServerProcess {
  std::string name;  // "meta1" or "chunk2", with the id that `meta ls` or `server ls` shows.
  Address address;
  ServerId disk;  // A chunkserver is reached through one of its disks.
  uint32_t id = 0;
};

// Confined to one thread.
class ServerProcesses {
 public:
  // Asks the metaservers who there is. Only a leader knows the chunkservers.
  static Result<ServerProcesses> Fetch(const ClusterOptions& options);

  const std::vector<ServerProcess>& all() const { return all_; }
  bool knows_chunkservers() const { return knows_chunkservers_; }
  // Takes a name such as "meta1", or a host with one server. kNotFound lists the names that there
  // are.
  Result<ServerProcess> Find(const std::string& name) const;
  // Takes HOST, HOST:PORT, or a host name without its domain.
  std::vector<ServerProcess> OnHost(const std::string& host) const;

  template <typename Response>
  Result<Response> Call(const ServerProcess& server, v1::Method method,
                        const google::protobuf::MessageLite& request) {
    return channels_->Get(server.address, server.disk)
        ->Call<Response>(method, request, Deadline::After(kLongestTry));
  }

 private:
  std::vector<ServerProcess> all_;
  bool knows_chunkservers_ = false;
  std::unique_ptr<ChannelPool> channels_;
};

}  // namespace cairn
