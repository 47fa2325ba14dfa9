#include "rpc/grpc_watch.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/files.pb.h"
#include "rpc/grpc_status.h"
#include "rpc/grpc_unary.h"

namespace cairn {
namespace {

// A stream that has nothing to tell still says so often how far it has come.
constexpr uint32_t kDefaultWatchWaitMs = 10'000;
constexpr Duration kWatchPageTime = std::chrono::seconds(30);

class WatchStream;

// A handler may answer when the stream is long gone, so it reaches the stream only through this.
struct WatchLink {
  absl::Mutex mu;
  WatchStream* stream ABSL_GUARDED_BY(mu) = nullptr;  // It is null once the stream is finished.
};

class WatchStream final : public grpc::ServerGenericBidiReactor {
 public:
  WatchStream(const Dispatcher& dispatcher, grpc::GenericCallbackServerContext& context)
      : dispatcher_(dispatcher), context_(context) {
    absl::MutexLock lock(&link_->mu);
    link_->stream = this;
    StartRead(&buffer_);
  }

  static void End(WatchLink& link, const Status& status) {
    absl::ReleasableMutexLock lock(&link.mu);
    WatchStream* const stream = std::exchange(link.stream, nullptr);
    lock.Release();
    if (stream != nullptr) stream->Finish(ToGrpc(status, stream->context_));
  }
  // The next request follows the directory, whatever becomes of its path.
  static void Write(WatchLink& link, const v1::ReadChangesResponse& response) {
    absl::MutexLock lock(&link.mu);
    WatchStream* const stream = link.stream;
    if (stream == nullptr) return;
    stream->request_.set_inode(response.inode());
    stream->request_.set_after(response.through());
    grpc::Slice slice(response.SerializeAsString());
    stream->buffer_ = grpc::ByteBuffer(&slice, 1);
    stream->StartWrite(&stream->buffer_);
  }

  void OnReadDone(bool ok) override {
    Result<PeerIdentity> peer = IdentityOf(context_);
    if (!peer) return End(*link_, peer.error());
    peer_ = *std::move(peer);
    const Result<grpc::Slice> body = Flatten(buffer_);
    if (!ok || !body || !request_.ParseFromArray(body->begin(), static_cast<int>(body->size()))) {
      return End(*link_, Status(ErrorCode::kInvalidArgument, "the call has no valid request"));
    }
    if (request_.wait_ms() == 0) request_.set_wait_ms(kDefaultWatchWaitMs);
    AskForPage();
  }
  void OnWriteDone(bool ok) override { ok ? AskForPage() : OnCancel(); }
  void OnCancel() override {
    End(*link_, Status(ErrorCode::kCancelled, "the client disconnected"));
  }
  void OnDone() override { delete this; }

 private:
  void AskForPage();

  const Dispatcher& dispatcher_;
  grpc::GenericCallbackServerContext& context_;
  const std::shared_ptr<WatchLink> link_ = std::make_shared<WatchLink>();
  PeerIdentity peer_;
  v1::ReadChangesRequest request_;
  grpc::ByteBuffer buffer_;  // It has the request, and then each response.
};

class WatchPageCall final : public ServerCall {
 public:
  WatchPageCall(std::shared_ptr<WatchLink> link, std::string body, PeerIdentity peer)
      : link_(std::move(link)), body_(std::move(body)), peer_(std::move(peer)) {}
  ~WatchPageCall() override {
    if (!is_answered_)
      WatchStream::End(*link_, {ErrorCode::kUnavailable, "the server is shutting down"});
  }

  std::string_view body() const override { return body_; }
  const Payload& payload() const override { return no_payload_; }
  const PeerIdentity& peer() const override { return peer_; }
  Deadline deadline() const override { return deadline_; }

  void Reply(const google::protobuf::MessageLite& response, Payload) override {
    is_answered_ = true;
    WatchStream::Write(*link_, static_cast<const v1::ReadChangesResponse&>(response));
  }
  void Fail(const Status& status) override {
    is_answered_ = true;
    WatchStream::End(*link_, status);
  }

 private:
  const std::shared_ptr<WatchLink> link_;
  const std::string body_;
  const PeerIdentity peer_;
  const Deadline deadline_ = Deadline::After(kWatchPageTime);
  const Payload no_payload_;
  bool is_answered_ = false;
};

void WatchStream::AskForPage() {
  dispatcher_.Dispatch(v1::FILES_READ_CHANGES,
                       std::make_shared<WatchPageCall>(link_, request_.SerializeAsString(), peer_));
}

}  // namespace

grpc::ServerGenericBidiReactor* NewWatchStream(const Dispatcher& dispatcher,
                                               grpc::GenericCallbackServerContext& context) {
  return new WatchStream(dispatcher, context);
}

}  // namespace cairn
