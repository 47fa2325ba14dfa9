// What the fake metaserver makes of written bytes.
#include <sys/stat.h>

#include <algorithm>
#include <map>

#include "namespace/operations/access_time.h"
#include "namespace/run_set.h"
#include "tests/support/fake_metadata.h"

namespace cairn::testing {

Result<v1::EntryResponse> FakeMetadata::TakeInlineData(const v1::CommitWriteRequest& request,
                                                       v1::InodeRecord& inode) {
  v1::FileMap& file = *inode.mutable_file();
  const uint64_t known = file.inline_data().empty() ? 0 : inode.attributes().version();
  const bool was_empty = inode.attributes().size() == 0 || !file.inline_data().empty();
  if (!file.cuts().empty() || !file.runs().empty() || !was_empty ||
      request.inline_version() != known) {
    return Fail(ErrorCode::kStaleGeneration, "inode {} has other contents", request.inode());
  }
  file.set_inline_data(request.inline_data());
  inode.mutable_attributes()->set_size(request.end());
  return Told(request, inode);
}

// Chunks that are not full up to the file's end are listed.
void FakeMetadata::CountPresent(const v1::CommitWriteRequest& request, uint64_t size,
                                v1::FileMap& file) {
  std::map<uint32_t, uint32_t> sparse;
  for (const v1::SparseChunk& chunk : file.sparse()) sparse[chunk.index()] = chunk.blocks();
  for (const v1::SparseChunk& chunk : request.present()) sparse[chunk.index()] = chunk.blocks();
  file.clear_sparse();
  for (const auto& [index, blocks] : sparse) {
    const uint64_t start = uint64_t{index} * file.layout().chunk_size();
    const uint64_t inside =
        std::min<uint64_t>(size - std::min(size, start), file.layout().chunk_size());
    if (blocks == (inside + kBlockSize - 1) / kBlockSize) continue;
    file.add_sparse()->set_index(index);
    file.mutable_sparse()->rbegin()->set_blocks(blocks);
  }
}

Result<v1::EntryResponse> FakeMetadata::CommitWrite(const v1::CommitWriteRequest& request) {
  ASSIGN_OR_RETURN(v1::InodeRecord * inode, Find(request.inode()));
  if (request.has_access_time()) {
    *inode->mutable_attributes()->mutable_access_time() = request.access_time();
    if (TellsOnlyOfReading(request)) return Answer(*inode);
  }
  if (request.has_inline_data()) return TakeInlineData(request, *inode);
  if (!request.runs().empty() &&
      (request.inline_version() != 0 || !inode->file().inline_data().empty())) {
    if (request.inline_version() != inode->attributes().version()) {
      return Fail(ErrorCode::kStaleGeneration, "inode {} has other contents", request.inode());
    }
    inode->mutable_file()->clear_inline_data();
  }
  uint64_t end = request.end();
  RunSet runs(request.runs());
  for (const v1::Cut& cut : inode->file().cuts()) {
    if (cut.generation() <= request.generation()) continue;
    end = std::min(end, cut.length());
    runs.CutAt((cut.length() + chunk_size_ - 1) / chunk_size_);
  }
  runs.AddAll(RunSet(inode->file().runs()));
  inode->mutable_file()->clear_runs();
  runs.CopyTo(inode->mutable_file()->mutable_runs());
  v1::Attributes& attributes = *inode->mutable_attributes();
  attributes.set_size(std::max(attributes.size(), end));
  return Told(request, *inode);
}

v1::EntryResponse FakeMetadata::Told(const v1::CommitWriteRequest& request,
                                     v1::InodeRecord& inode) {
  v1::Attributes& attributes = *inode.mutable_attributes();
  attributes.set_version(attributes.version() + 1);
  CountPresent(request, attributes.size(), *inode.mutable_file());
  if (request.clear_set_id()) {
    attributes.set_mode(attributes.mode() & ~static_cast<uint32_t>(S_ISUID | S_ISGID));
  }
  if (request.has_modify_time()) *attributes.mutable_modify_time() = request.modify_time();
  if (request.last()) extended_.erase(request.inode());
  return Answer(inode);
}

}  // namespace cairn::testing
