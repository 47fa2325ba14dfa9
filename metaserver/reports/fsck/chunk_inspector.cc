#include "metaserver/reports/fsck/chunk_inspector.h"

#include <utility>

#include "metaserver/leader/disks/server_channel.h"

namespace cairn {
namespace {

class FrameChunkInspector final : public ChunkInspector {
 public:
  explicit FrameChunkInspector(ChannelPool& channels) : channels_(channels) {}

  void List(const v1::ServerRecord& server, const v1::ListStoredRequest& request,
            Deadline deadline, std::function<void(Result<v1::ListStoredResponse>)> done) override {
    ChannelTo(channels_, server)
        ->CallAsync(v1::CHUNK_LIST_STORED, request, {}, deadline, ParseReplyFor(std::move(done)));
  }
  void SetAside(const v1::ServerRecord& server, const v1::SetAsideRequest& request,
                Deadline deadline,
                std::function<void(Result<v1::SetAsideResponse>)> done) override {
    ChannelTo(channels_, server)
        ->CallAsync(v1::CHUNK_SET_ASIDE, request, {}, deadline, ParseReplyFor(std::move(done)));
  }

 private:
  ChannelPool& channels_;
};

}  // namespace

std::unique_ptr<ChunkInspector> MakeChunkInspector(ChannelPool& channels) {
  return std::make_unique<FrameChunkInspector>(channels);
}

}  // namespace cairn
