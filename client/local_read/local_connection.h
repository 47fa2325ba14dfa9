// A connection to the local-read socket of a chunkserver, for one disk of this host.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/local.pb.h"
#include "client/local_read/local_page_view.h"
#include "common/clock.h"
#include "common/descriptor.h"
#include "common/status.h"
#include "rpc/packet.h"

namespace cairn::client {

// Thread-safe.
class LocalConnection {
 public:
  // The reply timeout. After it the read falls back to frames, which can wait for a slow server.
  static constexpr Duration kPatience = std::chrono::milliseconds(200);

  // Connects without blocking. `socket` is the path of the server's frame socket. Returns
  // kUnavailable if no server listens.
  static Result<std::shared_ptr<LocalConnection>> Connect(const std::string& socket,
                                                          ServerId server);

  struct Opened {
    v1::OpenChunkResponse answer;
    Descriptor file;
  };
  // Requests the chunk's file. Returns kCancelled if another thread has a request in flight. After
  // kUnavailable, kDeadlineExceeded or kCorruption the connection is unusable. Any other error is a
  // refusal by the server.
  Result<Opened> Ask(const v1::ChunkAddress& chunk);

  // Returns the server's shared page, or null until the first chunk has been opened.
  const LocalPageView* page() const { return page_.load(); }
  // Returns true if the server is alive and has not fenced this session.
  bool IsOpen() const;

 private:
  LocalConnection(Descriptor socket, ServerId server)
      : socket_(std::move(socket)), server_(server) {}
  Result<Packet> Exchange(const v1::OpenChunkRequest& request)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(request_mu_);
  Result<Opened> ParseReply(Packet packet) ABSL_EXCLUSIVE_LOCKS_REQUIRED(request_mu_);

  const Descriptor socket_;
  const ServerId server_;
  absl::Mutex request_mu_;  // It is only taken with TryLock(), so no thread waits for it.
  std::unique_ptr<LocalPageView> mapped_ ABSL_GUARDED_BY(request_mu_);  // It is set once.
  std::atomic<const LocalPageView*> page_{nullptr};
};
using LocalConnectionPtr = std::shared_ptr<LocalConnection>;

}  // namespace cairn::client
