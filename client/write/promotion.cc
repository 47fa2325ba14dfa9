#include "client/write/promotion.h"

#include <algorithm>
#include <string>
#include <utility>

namespace cairn::client {

Promotion::Promotion(const FileContents& contents, v1::CommitWriteRequest commit)
    : commit_(std::move(commit)) {
  commit_.set_generation(contents.map().generation());
  if (contents.HasInlineData()) commit_.add_runs()->set_count(1);
  const SmallWrites& small = contents.commits().in_flight().small;
  if (std::string bytes = contents.map().inline_data(); !bytes.empty()) {
    generation_ = contents.map().generation();
    commit_.set_inline_version(contents.attributes().version());
    small.LayOver(bytes);
    unwritten_.push_back({0, Payload::CopyOf(bytes)});
  } else {  // Other mounts may have written between our bytes.
    for (const auto& [first, end] : small.written().runs()) {
      unwritten_.push_back({first, Payload::CopyOf(small.Bytes(first, end))});
    }
  }
}

std::optional<ChunkWrite> Promotion::NextWrite() {
  if (unwritten_.empty()) return std::nullopt;
  ChunkWrite write = ChunkWrite::Of(unwritten_.back().offset, unwritten_.back().bytes);
  write.only_generation = generation_;
  write.keep = ChunkWrite::Keep::kWrittenBytes;
  unwritten_.pop_back();
  return write;
}

void Promotion::OnStored(const WriteAck& ack) {
  commit_.set_generation(std::min(commit_.generation(), ack.generation));
  present_blocks_ = ack.present_blocks;
}

v1::CommitWriteRequest Promotion::CommitRequest() const {
  v1::CommitWriteRequest request = commit_;
  if (present_blocks_ > 0) request.add_present()->set_blocks(present_blocks_);
  return request;
}

}  // namespace cairn::client
