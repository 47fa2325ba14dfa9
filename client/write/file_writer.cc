#include "client/write/file_writer.h"

#include <algorithm>
#include <utility>

#include "client/chunks/token_renewal.h"
#include "client/metadata/conversions.h"
#include "client/metadata/quota_calls.h"
#include "common/backoff.h"
#include "common/cluster_version.h"
#include "common/logging.h"
#include "common/retry.h"

namespace cairn::client {

namespace {

// A longer write is buffered in pieces, and other writes may come between them.
constexpr size_t kPieceBytes = 4u << 20;
constexpr size_t kMaxFramesInFlight = 64;  // Each lane also has a window of bytes.
constexpr Duration kFlushInterval = timing::kFlushDelay / 2;  // The servers get the other half.
// Timers end at multiples of this, so that those of many files share one wake-up.
constexpr Duration kTimerGrid = std::chrono::milliseconds(25);
// A write that waits for memory looks this often whether kept writes are the reason.
constexpr Duration kBudgetRecheck = std::chrono::milliseconds(250);

// Returns the most that buffering so many bytes can cost.
uint64_t MaxChargeOf(size_t bytes) {
  return bytes + kSegmentOverhead * (bytes / kWindowBytes + 2);
}

// Another mount has replaced the inline data that the commit was based on (rule L6).
bool IsInlineConflict(const v1::CommitWriteRequest& request, ErrorCode code) {
  return (request.has_inline_data() || request.inline_version() != 0) &&
         (code == ErrorCode::kStaleGeneration || code == ErrorCode::kWouldBlock);
}

bool PromotesCommittedData(const v1::CommitWriteRequest& request) {
  return request.inline_version() != 0 && !request.has_inline_data();
}

// A new leader does not know what a confined mount has opened under a delegation. If the file has
// another owner by now, it takes only a token for proof.
template <typename Request>
Result<v1::EntryResponse> ChangeAsWriter(MetadataClient& metadata, ChunkFile& file,
                                         v1::Method method, const Request& request) {
  auto reply = metadata.Change<v1::EntryResponse>(method, request, file.session());
  if (reply || request.token() != kDeferredToken) return reply;
  const ErrorCode code = reply.error().code();
  if (code != ErrorCode::kPermission && code != ErrorCode::kAccessDenied) return reply;
  RenewTokens(metadata, file, SystemClock().Now(), Deadline::After(metadata.timeout()));
  Request again = request;
  again.set_token(file.tokens().For(TokenUse::kWrite));
  return metadata.Change<v1::EntryResponse>(method, std::move(again), file.session());
}

}  // namespace

// ---- Buffered ----

Status FileWriter::Write(uint64_t offset, WriteKind kind, std::span<const std::byte> data) {
  RETURN_IF_ERROR(context_.metadata->session().CheckAlive(session(), id()));
  while (!data.empty()) {
    const std::span<const std::byte> piece = data.first(std::min(data.size(), kPieceBytes));
    RETURN_IF_ERROR(BufferPiece(offset, kind, piece));
    offset += piece.size();
    kind.append = false;
    data = data.subspan(piece.size());
    Advance();
  }
  return OkStatus();
}

Status FileWriter::TryBufferPiece(uint64_t& offset, WriteKind kind, std::span<const std::byte> data,
                                  std::optional<Charge>& quota_charge, QuotaNeed& need) {
  const Deadline deadline = Deadline::After(context_.timeout);
  const uint64_t charge = MaxChargeOf(data.size());
  RETURN_IF_ERROR(AcquireBudget(offset, data.size(), deadline));
  const uint64_t assumed = offset;
  bool first = false;
  {
    absl::MutexLock lock(&mu_);
    Status admitted = Admit(offset, kind, data.size(), deadline);
    // A program has stored into a page already, so it cannot be refused (rule Q2).
    const bool counts =
        !kind.writeback && !kind.overwrites && context_.metadata->session().allowances().any();
    if (admitted.ok() && counts && !TryCharge(offset, offset + data.size(), quota_charge, need)) {
      admitted = Status(ErrorCode::kQuotaExceeded, "no allowance");
    }
    if (!admitted.ok()) {
      offset = assumed;
      context_.budget->Release(charge);
      return admitted;
    }
    WriteBuffer& buffer = contents_.buffer();
    if (buffer.empty()) last_progress_ = SystemClock().Now();
    const uint64_t before = buffer.charge();
    buffer.Insert(offset, data, ++last_write_);
    owner_.OnContentsChanged(offset, offset + data.size());
    first = !next_effects_.set_modify_time;
    NoteModified(kind.clear_set_id);
    closing_ = false;
    if (!kind.writeback) rest_of_append_.reset();
    if (kind.may_continue) rest_of_append_ = deadline;
    if (buffer.charge() > context_.file_buffer_bytes / 2 || context_.budget->Tight()) {
      RequestFlush();
    }
    // Merged segments cost less than their parts, so more than the charge may go back.
    context_.budget->Release(charge + before - buffer.charge());
    ArmTimer();
  }
  if (first) context_.kernel->OnFirstWrite(id());
  if (offset != assumed) owner_.OnAppendMoved();
  return OkStatus();
}

Status FileWriter::AcquireBudget(uint64_t offset, size_t length, Deadline deadline) {
  const uint64_t charge = MaxChargeOf(length);
  bool file_is_full = false;
  {
    absl::MutexLock lock(&mu_);
    file_is_full = contents_.buffer().charge() + charge > context_.file_buffer_bytes;
  }
  if (file_is_full) StartFlush();
  if (context_.budget->TryAcquire(charge)) return OkStatus();
  for (bool first = true; !deadline.Passed(); first = false) {
    const bool may_overdraw = MayOverdraw(offset, length, Earlier(deadline, kBudgetRecheck));
    if (may_overdraw && context_.budget->TryOverdraw(charge)) return OkStatus();
    if (first) context_.start_flushing_all();
    if (context_.budget->Acquire(charge, Earlier(deadline, kBudgetRecheck))) return OkStatus();
  }
  Status full = TimedOut("the mount's write buffer is full");
  LOG_WARN("write refused inode={} cause=\"{}\"", id(), full);
  return full;
}

// Kept writes may fill the budget for hours. A file whose servers are well then goes on with one
// write at a time, so that it cannot use up the overdraft if they fail too.
bool FileWriter::MayOverdraw(uint64_t offset, size_t length, Deadline deadline) {
  if (!context_.chunks->kept().Any()) return false;
  uint32_t index = 0;
  {
    absl::MutexLock lock(&mu_);
    const auto sent = [this]()
                          ABSL_SHARED_LOCKS_REQUIRED(mu_) { return contents_.buffer().empty(); };
    if (!AwaitUntil(mu_, sent, deadline)) return false;
    if (contents_.FitsInline() && offset + length <= kMaxInlineBytes) return true;
    index = contents_.ChunkOf(offset);
  }
  return !context_.chunks->IsAway(*this, index);
}

// Waits until the write may be buffered, and decides where an O_APPEND goes. Only one mount holds
// the write lease, and the previous holder has committed, so Size() is the true end of the file.
Status FileWriter::Admit(uint64_t& offset, WriteKind kind, size_t length, Deadline deadline) {
  const auto has_room = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    const WriteBuffer& buffer = contents_.buffer();
    // While commits are paused, such a write could not answer a recall (see WithCommitsPaused).
    if (commit_pauses_ > 0 && ranges_.Covers(offset, offset + length)) return false;
    return !writes_paused_ &&
           (buffer.empty() || buffer.charge() + MaxChargeOf(length) <= context_.file_buffer_bytes);
  };
  if (!AwaitUntil(mu_, has_room, deadline)) return TimedOut("the file's write buffer is full");
  if (kind.writeback) RETURN_IF_ERROR(owner_.CheckPages(offset, offset + length));
  const bool continues = kind.append && rest_of_append_.has_value();
  if (!kind.append && ranges_.Covers(offset, offset + length) && HasRanges()) {
    contents_.set_inline_forbidden(true);  // Inline data would replace the whole file (rule L6).
  } else if (!continues && !(kind.writeback && accepts_writeback_)) {
    RETURN_IF_ERROR(CheckLease());
  }
  if (kind.append) offset = contents_.Size();
  const uint64_t limit = MaxFileSize(contents_.chunk_size());
  if (offset <= limit && length <= limit - offset) return OkStatus();
  return Status::Error(ErrorCode::kFileTooBig, "inode {} cannot reach byte {}", id(), offset);
}

// This runs under the lock, so a recall that has downgraded the lease sees every admitted write.
Status FileWriter::CheckLease() const {
  const bool leased = context_.metadata->leases().MayWrite(id(), contents_.attributes().version());
  if (leased && !intent_.ending()) return OkStatus();
  return Status::Error(ErrorCode::kWouldBlock, "no lease to write inode {}", id());
}

bool FileWriter::HasLease() const {
  absl::MutexLock lock(&mu_);
  return CheckLease().ok();
}

// Like CheckLease, this runs under the lock. A last commit counts as a recall.
bool FileWriter::HasRanges() const {
  return !ranges_.empty() && context_.metadata->leases().IsUnrecalled(ranges_.ticket(), id());
}

// Returns false if a recall has overtaken the reply.
bool FileWriter::TakeRange(uint64_t ticket, const v1::WriteRange& range) {
  if (!context_.metadata->leases().IsUnrecalled(ticket, id())) return false;
  if (!HasRanges()) ranges_.Clear();
  ranges_.Add(ticket, range.begin(), range.end());
  shares_ = true;
  return true;
}

Status FileWriter::AcquireLease(bool for_writeback, std::optional<ByteRange> enough) {
  const Deadline deadline = Deadline::After(context_.timeout);
  // A dirty page was written already, so it must not queue behind mounts that wait for the lease
  // (rule L4). A request that names chunks, even none, does not queue.
  std::optional<v1::ChunkRun> chunks;
  if (for_writeback) chunks.emplace();
  Backoff backoff;
  do {
    v1::ExtendRequest request;
    uint64_t ticket = 0;
    {
      // A last commit that is in flight would end the intent that begins here.
      absl::MutexLock lock(&mu_);
      const auto not_ending = [this]()
                                  ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !intent_.ending(); };
      AwaitUntil(mu_, not_ending, deadline);
      ticket = context_.metadata->leases().Ticket();
      if (enough && enough->begin < enough->end &&
          enough->end <= MaxFileSize(contents_.chunk_size())) {
        request.mutable_range()->set_begin(enough->begin);
        request.mutable_range()->set_end(enough->end);
        request.set_holds_ranges(HasRanges());
      }
    }
    ASSIGN_OR_RETURN(const v1::EntryResponse entry, SendExtend(chunks, std::move(request)));
    absl::MutexLock lock(&mu_);
    Update(entry, Origin::kLease);
    intent_.Begin();
    directory_ = DirectoryOf(entry);
    if (for_writeback && accepts_writeback_) return OkStatus();
    // The lease may be recalled already, and a new leader grants none at first.
    if (entry.has_range() && TakeRange(ticket, entry.range())) return OkStatus();
    if (context_.metadata->leases().MayWrite(id())) {
      ranges_.Clear();
      shares_ = false;
      return OkStatus();
    }
  } while (backoff.Sleep(deadline));
  return Status::Error(ErrorCode::kDeadlineExceeded, "inode {} is written by others", id());
}

void FileWriter::AcceptWriteback(bool accept) {
  absl::MutexLock lock(&mu_);
  accepts_writeback_ = accept;
  if (!HasRanges()) ranges_.Clear();
}

// Only the time between the two parts is short. Either part may wait long inside the mount.
void FileWriter::BeginAppend() {
  absl::MutexLock lock(&mu_);
  if (rest_of_append_ && rest_of_append_->Passed()) rest_of_append_.reset();
  if (rest_of_append_) rest_of_append_ = Deadline::After(context_.timeout);
}

void FileWriter::EndAppend() {
  absl::MutexLock lock(&mu_);
  if (rest_of_append_) rest_of_append_ = Deadline::After(context_.rest_of_append);
}

void FileWriter::AwaitRestOfAppend() {
  const Deadline limit = Deadline::After(timing::kRecall);
  const auto arrived = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !rest_of_append_; };
  absl::MutexLock lock(&mu_);
  while (rest_of_append_ && !rest_of_append_->Passed() && !limit.Passed()) {
    AwaitUntil(mu_, arrived, Earlier(*rest_of_append_, context_.rest_of_append));
  }
  rest_of_append_.reset();
}

void FileWriter::NoteModified(bool clear_set_id) {
  modify_time_ = context_.metadata->session().file_clock().Now();
  next_effects_.set_modify_time = true;
  next_effects_.clear_set_id |= clear_set_id;
}

// A round that has not ended is never made longer, or a steady writer would never be committed.
void FileWriter::RequestFlush() {
  flush_up_to_ = last_write_;
  if (Acknowledged(round_end_) && contents_.commits().oldest_waiting() > round_end_) {
    round_end_ = flush_up_to_;
  }
}

uint64_t FileWriter::StartFlush() {
  uint64_t newest = 0;
  {
    absl::MutexLock lock(&mu_);
    RequestFlush();
    newest = last_write_;
  }
  Advance();
  return newest;
}

void FileWriter::ArmTimer() {
  if (std::exchange(timer_armed_, true)) return;
  const Duration early = SystemClock().Now().since_boot % kTimerGrid;
  context_.pool->RunAfter(kFlushInterval - early, [self = Shared()] { self->OnTimer(); });
}

void FileWriter::OnTimer() {
  bool clean = false;
  {
    absl::MutexLock lock(&mu_);
    timer_armed_ = false;
    clean = Clean();
    ReleaseCharges();  // Their writes may have been dropped.
    RequestFlush();
  }
  if (clean) return owner_.OnMaybeIdle();
  Advance();
  absl::MutexLock lock(&mu_);
  // Thousands of files may wait for their servers. The end of a frame arms the timer again.
  const WriteBuffer& buffer = contents_.buffer();
  const bool only_waits = HasKeptWrites() && !buffer.empty() &&
                          buffer.segments() == buffer.in_flight() && !intent_.has_waiting() &&
                          contents_.commits().empty();
  if (!only_waits) ArmTimer();
}

std::optional<Segment> FileWriter::TakeFrame() {
  std::optional<uint32_t> index;
  WriteWindow window;
  const auto window_at = [&](uint64_t offset) ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    if (index != contents_.ChunkOf(offset)) {
      index = contents_.ChunkOf(offset);
      const bool is_new = contents_.PresenceOf(*index) != ChunkPresence::kStored;
      window = context_.chunks->WindowOf(contents_.map().layout(), *index, is_new);
    }
    return window;
  };
  return contents_.buffer().Take(flush_up_to_, window_at);
}

void FileWriter::Advance() {
  bool has_waiting = false;
  for (;;) {
    std::optional<Segment> frame;
    {
      absl::MutexLock lock(&mu_);
      WriteBuffer& buffer = contents_.buffer();
      if (contents_.FitsInline()) {
        if (buffer.oldest_write() <= flush_up_to_) contents_.QueueBufferInline();
      } else if (buffer.in_flight() < kMaxFramesInFlight) {
        frame = TakeFrame();
      }
      if (frame && (IsUnreserved(frame->offset, frame->end()) || contents_.HasInlineData())) {
        intent_.Wait(*std::move(frame));
        continue;
      }
      has_waiting = intent_.has_waiting();
    }
    if (!frame) break;
    Send(*frame);
  }
  if (has_waiting) AdvanceWaitingFrames();
  MaybeCommit();
}

// ---- Reserved ----

bool FileWriter::IsUnreserved(uint64_t offset, uint64_t end) const {
  return end > contents_.attributes().size() && !intent_.Covers(contents_.ChunkOf(offset));
}

void FileWriter::AdvanceWaitingFrames() {
  std::vector<Segment> ready;
  std::optional<v1::ChunkRun> chunks;
  {
    absl::MutexLock lock(&mu_);
    if (contents_.MustPromote()) return;  // The promotion advances the file when it ends.
    ready = intent_.TakeReady(contents_.chunk_size(), contents_.attributes().size());
    chunks = intent_.BeginReserve(contents_.chunk_size());
  }
  for (const Segment& frame : ready) Send(frame);
  if (chunks) BeginReserve(*chunks);
}

// Under a delegation the reservation travels with the next batch, and no thread waits for it.
void FileWriter::BeginReserve(const v1::ChunkRun& chunks) {
  const auto done = [self = Shared()](const Result<std::string>& token) {
    if (token.has_value()) self->tokens().LearnDeferred(*token);
    self->context_.pool->Submit(
        [self, status = internal::StatusOf(token)] { self->OnReserved(status); });
  };
  v1::ExtendRequest request;
  request.set_inode(id().value);
  *request.mutable_chunks() = chunks;
  if (!context_.metadata->delegation().QueueExtend(request, session(), done)) {
    return context_.pool->Submit([self = Shared(), chunks] { self->Reserve(chunks); });
  }
  absl::MutexLock lock(&mu_);
  if (waiters_ > 0 || contents_.buffer().charge() >= kWindowBytes) HurryReservation();
}

void FileWriter::HurryReservation() const {
  if (intent_.has_waiting()) context_.metadata->delegation().Hurry();
}

void FileWriter::Reserve(const v1::ChunkRun& chunks) {
  const Result<v1::EntryResponse> entry = SendExtend(chunks);
  if (entry.has_value()) Learn(*entry);
  OnReserved(internal::StatusOf(entry));
}

void FileWriter::OnReserved(const Status& status) {
  std::vector<Segment> refused;
  {
    absl::MutexLock lock(&mu_);
    if (status.ok()) {
      last_progress_ = SystemClock().Now();
      intent_.Reserved();
    } else if (MayRetryUnchanged(status.code())) {
      intent_.Unanswered();
      return ArmTimer();
    } else {
      refused = intent_.Refused();
    }
  }
  for (const Segment& frame : refused) OnFrameDone(frame, status, {});
  Advance();
}

Result<v1::EntryResponse> FileWriter::SendExtend(const std::optional<v1::ChunkRun>& chunks,
                                                 v1::ExtendRequest request) {
  request.set_inode(id().value);
  if (chunks) *request.mutable_chunks() = *chunks;
  request.set_token(tokens().For(TokenUse::kWrite));
  auto entry = ChangeAsWriter(*context_.metadata, *this, v1::METADATA_EXTEND, request);
  if (entry) tokens().LearnAfterChange(entry->token());
  return entry;
}

// ---- Sent and acknowledged ----

void FileWriter::Send(const Segment& frame) {
  ChunkWrite write = ChunkWrite::Of(frame.offset, frame.payload());
  write.keep = true;
  write.in_flight_bytes = frame.lane_bytes;
  {
    absl::MutexLock lock(&mu_);
    write.sync = frame.last_write == write_to_sync_;
    write.is_shared = shares_;
  }
  context_.chunks->Write(Shared(), std::move(write), Deadline::After(context_.timeout),
                         [this, frame](const Status& status, const WriteAck& ack) {
                           OnFrameDone(frame, status, ack);
                         });
}

// This runs on the poller's thread, so it leaves all further calls to the pool.
void FileWriter::OnFrameDone(const Segment& frame, const Status& status, const WriteAck& ack) {
  {
    absl::MutexLock lock(&mu_);
    WriteBuffer& buffer = contents_.buffer();
    if (ack.needs_reservation) {
      intent_.Wait(frame);
    } else {
      const uint64_t before = buffer.charge();
      buffer.Finish(frame.offset);
      context_.budget->Release(before - buffer.charge());
      last_progress_ = SystemClock().Now();
      status.ok() ? QueueForCommit(frame, ack) : DropFrame(frame, status);
    }
    if (!Clean()) ArmTimer();
    if (buffer.empty() && (advancing_waiters_ > 0 || (!CommitIsDue() && !Clean()))) return;
  }
  context_.pool->Submit([self = Shared()] {
    self->Advance();
    self->owner_.OnMaybeIdle();
  });
}

void FileWriter::QueueForCommit(const Segment& frame, const WriteAck& ack) {
  const uint32_t index = contents_.ChunkOf(frame.offset);
  UncommittedWrites writes;
  writes.end = frame.end();
  writes.runs.Add(index);
  const uint32_t blocks = block_counts_.Note(index, ack.version, ack.present_blocks);
  if (blocks > 0) writes.present[index] = blocks;
  const uint64_t chunk_begin = uint64_t{index} * contents_.chunk_size();
  if (!contents_.buffer().Touches(chunk_begin, chunk_begin + contents_.chunk_size())) {
    block_counts_.Forget(index);
  }
  writes.first_write = frame.first_write;
  writes.last_write = frame.last_write;
  contents_.ClipToCutsSince(ack.generation, writes);
  contents_.commits().Add(writes);
  if (!ack.synced) AddUnsynced(index, ack.epoch);
}

void FileWriter::AddUnsynced(uint32_t index, Epoch epoch) {
  unsynced_.Add(index, epoch);
  ++acknowledgements_;
}

void FileWriter::DropFrame(const Segment& frame, const Status& cause) {
  if (!abandoned()) {
    LOG_ERROR("buffered data lost inode={} offset={} bytes={} cause=\"{}\"", id(), frame.offset,
              frame.length, cause);
  }
  RecordLoss(cause);
  if (frame.end() > contents_.attributes().size() &&
      intent_.Covers(contents_.ChunkOf(frame.offset))) {
    intent_.Taint();  // The frame may have been stored all the same.
  }
  // A lost write must not show in the modify time, nor clear the set-id bits with a later write.
  if (Clean()) next_effects_ = {};
}

// ---- Committed ----

bool FileWriter::CommitIsDue() const {
  const CommitQueue& commits = contents_.commits();
  return commits.oldest_waiting() <= round_end_ && Acknowledged(round_end_) &&
         !commits.committing() && commit_pauses_ == 0;
}

void FileWriter::MaybeCommit() {
  absl::ReleasableMutexLock lock(&mu_);
  if (!CommitIsDue() && !PromotionIsDue()) return;
  const bool promotes = contents_.MustPromote();
  v1::CommitWriteRequest begun = BeginCommit();
  lock.Release();
  // The contents of a small file thus enter the queue before its close(2) returns (rule L11).
  if (!promotes && context_.metadata->delegation().AnswersAtOnce(id())) {
    return Commit(std::move(begun));
  }
  context_.pool->Submit([self = Shared(), promotes, request = std::move(begun)]() mutable {
    promotes ? self->BeginPromotion(request) : self->Commit(std::move(request));
  });
}

v1::CommitWriteRequest FileWriter::BeginCommit() {
  const bool fits_inline = contents_.FitsInline();
  const bool promotes = contents_.MustPromote();
  CommitQueue& commits = contents_.commits();
  commits.BeginCommit(contents_.buffer());
  // The next round must cover all that held a part of the size back.
  if (commits.has_waiting()) flush_up_to_ = last_write_;
  round_end_ = flush_up_to_;
  in_flight_effects_ = std::exchange(next_effects_, {});

  const UncommittedWrites& writes = commits.in_flight();
  v1::CommitWriteRequest request;
  request.set_inode(id().value);
  request.set_end(writes.end);
  writes.runs.CopyTo(request.mutable_runs());
  for (const auto& [index, blocks] : writes.present) {
    v1::SparseChunk& present = *request.add_present();
    present.set_index(index);
    present.set_blocks(blocks);
  }
  if (in_flight_effects_.set_modify_time) *request.mutable_modify_time() = ToTime(modify_time_);
  request.set_clear_set_id(in_flight_effects_.clear_set_id);
  request.set_generation(contents_.map().generation());
  request.set_token(tokens().For(TokenUse::kWrite));
  if (fits_inline && !writes.small.empty()) AttachInlineData(request);

  // The last commit of a closed file ends the intent. A small file needs no chunkserver, so its
  // commit begins before the kernel has released the handle.
  const bool closed = handles_ == 0 || (closing_ && fits_inline && !rest_of_append_);
  const bool complete = contents_.buffer().empty() && !commits.has_waiting();
  request.set_last(closed && complete && !promotes && intent_.EndWithCommit());
  if (request.last()) {
    owes_written_ =
        handles_ > 0 && context_.metadata->session().cluster_version() >= kBooksClusterVersion;
    if (owes_written_) request.set_keeps_open(true);
  }
  ReleaseLeaseIfLast(request);
  return request;
}

void FileWriter::Commit(v1::CommitWriteRequest request) {
  const std::optional<v1::Time> access_time = context_.access_times->Pending(id());
  if (access_time) *request.mutable_access_time() = *access_time;
  const auto reply = ChangeAsWriter(*context_.metadata, *this, v1::METADATA_COMMIT_WRITE, request);
  if (!reply.has_value() && IsInlineConflict(request, reply.error().code())) {
    return RebaseInlineWrites(reply.error().code());
  }
  if (!reply && PromotesCommittedData(request) && !MayRetryUnchanged(reply.error().code())) {
    return FailPromotion(reply.error());
  }
  // A reply that came while the commit was in flight may have brought the write lease back.
  if (reply.has_value()) ReleaseLeaseIfLast(request);
  {
    absl::MutexLock lock(&mu_);
    if (!OnCommitReply(reply)) return ArmTimer();
  }
  if (access_time) context_.access_times->Committed(id(), *access_time);
  Advance();
  owner_.OnMaybeIdle();
}

bool FileWriter::OnCommitReply(const Result<v1::EntryResponse>& reply) {
  const ErrorCode code = reply.has_value() ? ErrorCode::kOk : reply.error().code();
  const bool deleted = code == ErrorCode::kStaleHandle || code == ErrorCode::kNotFound;
  intent_.CommitAnswered(reply.has_value());
  if (reply.has_value()) {
    if (reply->attributes().version() > contents_.attributes().version()) {
      directory_ = DirectoryOf(*reply);
    }
    Update(*reply, Origin::kOwnChange);
    last_progress_ = SystemClock().Now();
  } else if (!deleted) {
    const UncommittedWrites& writes = contents_.commits().in_flight();
    const bool again = MayRetryUnchanged(code);
    LOG_ERROR("written data not committed inode={} end={} again={} cause=\"{}\"", id(), writes.end,
              again, reply.error());
    if (again) {
      if (commit_error_.ok()) errors_.Record(reply.error());  // Further tries report nothing new.
      commit_error_ = reply.error();
      ++failed_commits_;
      RetryCommit();
      return false;
    }
    RecordLoss(reply.error());
    if (!writes.runs.empty()) intent_.Taint();
  }
  FinishCommit();
  return true;
}

void FileWriter::FinishCommit() {
  commit_error_ = OkStatus();
  context_.budget->Release(contents_.commits().in_flight().charge);
  in_flight_effects_ = {};
  contents_.commits().FinishCommit();
  ReleaseCharges();
}

void FileWriter::RetryCommit() {
  next_effects_.set_modify_time |= in_flight_effects_.set_modify_time;
  next_effects_.clear_set_id |= in_flight_effects_.clear_set_id;
  in_flight_effects_ = {};
  contents_.commits().RetryCommit();
}

void FileWriter::ReleaseLeaseIfLast(const v1::CommitWriteRequest& request) const {
  if (request.last()) context_.metadata->leases().Downgrade(id(), v1::LEASE_READ);
}

}  // namespace cairn::client
