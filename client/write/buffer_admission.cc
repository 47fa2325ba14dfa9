#include "client/write/buffer_admission.h"

namespace cairn::client {

BufferAdmission::Authority BufferAdmission::AuthorityFor(WriteKind kind, ByteRange bytes) const {
  if (!kind.append && ranges_.Covers(bytes.begin, bytes.end) && HasRanges()) {
    return Authority::kRange;
  }
  const bool is_exempt = (kind.append && rest_of_append_) || (kind.writeback && accepts_writeback_);
  return is_exempt ? Authority::kExempt : Authority::kNeedsLease;
}

// A change that pauses commits waits for the other sharers, which may be recalling this range. A
// write in it could not be committed, so the recall would never be answered.
bool BufferAdmission::MustWait(ByteRange bytes, bool commits_paused) const {
  return paused_ || (commits_paused && ranges_.Covers(bytes.begin, bytes.end));
}

void BufferAdmission::OnBuffered(WriteKind kind, Duration patience) {
  if (!kind.writeback) rest_of_append_.reset();
  if (kind.may_continue) rest_of_append_ = Deadline::After(patience);
}

bool BufferAdmission::OnRangeGranted(uint64_t ticket, ByteRange range) {
  if (!leases_.IsUnrecalled(ticket, inode_)) return false;
  if (!HasRanges()) ranges_.Clear();
  ranges_.Add(ticket, range.begin, range.end);
  is_shared_ = true;
  return true;
}

void BufferAdmission::OnLeaseGranted() {
  ranges_.Clear();
  is_shared_ = false;
}

// A commit that ends the write intent counts as a recall.
bool BufferAdmission::HasRanges() const {
  return !ranges_.empty() && leases_.IsUnrecalled(ranges_.ticket(), inode_);
}

void BufferAdmission::AcceptWriteback(bool accept) {
  accepts_writeback_ = accept;
  if (!HasRanges()) ranges_.Clear();
}

void BufferAdmission::BeginAppend(Duration patience) {
  if (rest_of_append_ && rest_of_append_->Passed()) rest_of_append_.reset();
  if (rest_of_append_) rest_of_append_ = Deadline::After(patience);
}

void BufferAdmission::EndAppend(Duration patience) {
  if (rest_of_append_) rest_of_append_ = Deadline::After(patience);
}

void BufferAdmission::Pause() {
  paused_ = true;
  rest_of_append_.reset();
}

}  // namespace cairn::client
