#include "client/write/file_writer.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "client/metadata/conversions.h"
#include "common/backoff.h"
#include "common/logging.h"
#include "namespace/uncommitted.h"

namespace cairn::client {

namespace {

// A longer write is buffered in pieces, and other writes may come between them.
constexpr size_t kPieceBytes = 4u << 20;
constexpr size_t kMaxFramesInFlight = 64;  // Each lane also has a window of bytes.
constexpr Duration kFlushInterval = timing::kFlushDelay / 2;  // The servers get the other half.
// Timers end at multiples of this, so that those of many files share one wake-up.
constexpr Duration kTimerGrid = std::chrono::milliseconds(25);
// A wait outlasts the calls that it waits for, because their errors name the cause.
constexpr Duration kWaitSlack = std::chrono::seconds(5);
// A write that waits for memory looks this often whether kept writes are the reason.
constexpr Duration kBudgetRecheck = std::chrono::milliseconds(250);
// An fsync leaves a modify time uncommitted if the committed one is less than this much older.
// Linux stamps files with a clock that is up to as coarse.
constexpr Duration kTimeGranularity = std::chrono::milliseconds(10);

bool IsOnlySlightlyOlder(const WallTime& earlier, const WallTime& later) {
  if (later.seconds < earlier.seconds || later.seconds - 1 > earlier.seconds) return false;
  const Duration gap = std::chrono::seconds(later.seconds - earlier.seconds) +
                       Duration(later.nanoseconds) - Duration(earlier.nanoseconds);
  return gap >= Duration::zero() && gap < kTimeGranularity;
}

// Returns the most that buffering so many bytes can cost.
uint64_t MaxChargeOf(size_t bytes) {
  return bytes + kSegmentOverhead * (bytes / kWindowBytes + 2);
}

// Another mount has replaced the inline data that the commit was based on (rule L6).
bool IsInlineConflict(const v1::CommitWriteRequest& request, ErrorCode code) {
  return (request.has_inline_data() || request.inline_version() != 0) &&
         (code == ErrorCode::kStaleGeneration || code == ErrorCode::kWouldBlock);
}

bool IsRetryableCommit(ErrorCode code) {
  return IsTransient(code) || code == ErrorCode::kBusy;
}

bool PromotesCommittedData(const v1::CommitWriteRequest& request) {
  return request.inline_version() != 0 && !request.has_inline_data();
}

LossCause CauseOfLoss(const ChunkFile& file, MetadataClient& metadata, const Status& error) {
  if (error.code() == ErrorCode::kNoSpace) return v1::MountLoss::CAUSE_NO_SPACE;
  const bool alive = metadata.session().Current() == file.session();
  return alive ? v1::MountLoss::CAUSE_REFUSED : v1::MountLoss::CAUSE_SESSION_LOST;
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

Status FileWriter::BufferPiece(uint64_t& offset, WriteKind kind, std::span<const std::byte> data) {
  const Deadline deadline = Deadline::After(context_.timeout);
  const uint64_t charge = MaxChargeOf(data.size());
  RETURN_IF_ERROR(AcquireBudget(offset, data.size(), deadline));
  const uint64_t assumed = offset;
  bool first = false;
  {
    absl::MutexLock lock(&mu_);
    if (Status admitted = Admit(offset, kind, data.size(), deadline); !admitted.ok()) {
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
    } else if (IsRetryableCommit(status.code())) {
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
  return context_.metadata->Change<v1::EntryResponse>(v1::METADATA_EXTEND, std::move(request),
                                                      session());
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
  ReleaseLeaseIfLast(request);
  return request;
}

void FileWriter::Commit(v1::CommitWriteRequest request) {
  const std::optional<v1::Time> access_time = context_.access_times->Pending(id());
  if (access_time) *request.mutable_access_time() = *access_time;
  const auto reply =
      context_.metadata->Change<v1::EntryResponse>(v1::METADATA_COMMIT_WRITE, request, session());
  if (!reply.has_value() && IsInlineConflict(request, reply.error().code())) {
    return RebaseInlineWrites(reply.error().code());
  }
  if (!reply && PromotesCommittedData(request) && !IsRetryableCommit(reply.error().code())) {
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
    Update(*reply, Origin::kOwnChange);
    last_progress_ = SystemClock().Now();
  } else if (!deleted) {
    const UncommittedWrites& writes = contents_.commits().in_flight();
    const bool again = IsRetryableCommit(code);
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

// ---- Waiting and syncing ----

bool FileWriter::Clean() const {
  return contents_.buffer().empty() && direct_write_ == kNoWrite && contents_.commits().empty();
}

bool FileWriter::Acknowledged(uint64_t write) const {
  return std::min(contents_.buffer().oldest_write(), direct_write_) > write;
}

bool FileWriter::Committed(uint64_t write) const {
  return Acknowledged(write) && contents_.commits().oldest_write() > write;
}

template <typename Predicate>
Status FileWriter::AwaitProgress(const Predicate& done) {
  if (done()) return OkStatus();
  HurryReservation();
  ++waiters_;
  const absl::Cleanup end_wait = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { --waiters_; };
  for (BootTime since = SystemClock().Now();; since = last_progress_) {
    const Duration left = since + context_.timeout - SystemClock().Now();
    if (AwaitUntil(mu_, done, Deadline::After(std::max(left, Duration::zero())))) return OkStatus();
    if (last_progress_ > since) continue;
    if (!HasKeptWrites() && AwaitUntil(mu_, done, Deadline::After(kWaitSlack))) return OkStatus();
    if (last_progress_ <= since) return TimedOut("its writes are not stored yet");
  }
}

Status FileWriter::TimedOut(std::string_view what) const {
  const Status outage = context_.chunks->kept().cause();
  return Status::Error(
      ErrorCode::kDeadlineExceeded, "inode {}: {}{}{}", id(), what,
      outage.ok() ? "" : "; writes are kept for servers that are away: ", outage.message());
}

bool FileWriter::ServersAreAway() const {
  return context_.chunks->kept().Any() || !context_.metadata->leases().IsRenewed();
}

void FileWriter::NoteProgress() {
  absl::MutexLock lock(&mu_);
  last_progress_ = SystemClock().Now();
}

Status FileWriter::AwaitStored(uint64_t write) {
  {
    absl::MutexLock lock(&mu_);
    const auto acknowledged = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return Acknowledged(write); };
    RETURN_IF_ERROR(AwaitProgress(acknowledged));
    if (!contents_.HasInlineData()) return OkStatus();
  }
  return AwaitCommitted(write);
}

Status FileWriter::AwaitCommitted(uint64_t write) {
  absl::MutexLock lock(&mu_);
  const uint64_t failed_before = failed_commits_;
  const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return Committed(write) || (failed_commits_ != failed_before && !commit_error_.ok());
  };
  RETURN_IF_ERROR(AwaitProgress(ended));
  return Committed(write) ? OkStatus() : commit_error_;
}

// Without the write lease no recall would bring the commit about before another mount looks.
bool FileWriter::SyncNeedsCommit(SyncScope scope) const {
  if (!CheckLease().ok()) return true;
  if (!contents_.OnlyOverwrites() || direct_write_ != kNoWrite || !commit_error_.ok()) return true;
  if (scope == SyncScope::kData) return false;
  return !IsOnlySlightlyOlder(FromTime(contents_.attributes().modify_time()), modify_time_);
}

// A lone frame asks for its own sync, unless a commit follows: the chunkservers and the metaservers
// then flush side by side. The first frame of a chunk waits for a flush anyway.
Result<uint64_t> FileWriter::StoreForSync(SyncScope scope) {
  uint64_t newest = 0;
  bool commits = false;
  {
    absl::MutexLock lock(&mu_);
    newest = flush_up_to_ = last_write_;
    commits = SyncNeedsCommit(scope);
    if (commits) RequestFlush();
    const bool alone = contents_.buffer().segments() == 1 && unsynced_.empty();
    const auto in_new_chunk = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
      const uint32_t index = contents_.ChunkOf(contents_.buffer().end() - 1);
      return contents_.PresenceOf(index) != ChunkPresence::kStored;
    };
    if (alone && (!commits || in_new_chunk())) write_to_sync_ = newest;
  }
  Advance();
  Status stored;
  {
    absl::MutexLock lock(&mu_);
    ++advancing_waiters_;
    stored = AwaitProgress([&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return Acknowledged(newest); });
    --advancing_waiters_;
    if (!commits && SyncNeedsCommit(scope)) {  // A write has made a chunk in a hole.
      commits = true;
      RequestFlush();
    }
  }
  Advance();
  RETURN_IF_ERROR(stored);
  RETURN_IF_ERROR(AwaitStored(newest));
  return commits ? newest : 0;
}

// One sync runs at a time. A second caller waits and then repeats what the first one left, so each
// fsync answers for itself.
Status FileWriter::Sync() {
  UnsyncedChunks chunks;
  {
    absl::MutexLock lock(&mu_);
    RETURN_IF_ERROR(
        AwaitProgress([this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return syncing_.empty(); }));
    if (unsynced_.empty()) return OkStatus();
    std::swap(chunks, unsynced_);
    syncing_ = chunks;
  }
  const SyncOutcome outcome = context_.chunks->Sync(*this, std::move(chunks), context_.timeout);
  absl::MutexLock lock(&mu_);
  syncing_ = {};
  unsynced_.AddAll(outcome.left);
  if (!outcome.lost.ok()) RecordPowerLoss(outcome.lost);
  return outcome.status;
}

bool FileWriter::NeedsSync() const {
  absl::MutexLock lock(&mu_);
  return !unlinked_ && (!Clean() || !syncing_.empty() || unsynced_.HasOwnWrites());
}

Status FileWriter::AwaitCommittedUntil(uint64_t write, Deadline deadline) {
  absl::MutexLock lock(&mu_);
  const auto done = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return Committed(write) || unlinked_; };
  if (done()) return OkStatus();
  HurryReservation();
  ++waiters_;
  const bool committed = AwaitUntil(mu_, done, deadline);
  --waiters_;
  if (committed) return OkStatus();
  return TimedOut(Acknowledged(write) ? "no metaserver has committed its writes yet"
                                      : "its writes are not stored yet");
}

Result<FileWriter::SyncSnapshot> FileWriter::SnapshotForSync(Deadline deadline) const {
  absl::MutexLock lock(&mu_);
  const auto no_fsync = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return syncing_.empty(); };
  if (!no_fsync() && !AwaitUntil(mu_, no_fsync, deadline)) {
    return Fail(TimedOut("its fsync has not ended"));
  }
  const bool wanted = !unlinked_ && unsynced_.HasOwnWrites();
  return SyncSnapshot{wanted ? unsynced_ : UnsyncedChunks(), acknowledgements_};
}

void FileWriter::OnSnapshotSynced(uint64_t acknowledgements, const SyncOutcome& outcome) {
  absl::MutexLock lock(&mu_);
  if (acknowledgements == acknowledgements_ && syncing_.empty()) unsynced_ = outcome.left;
  if (!outcome.lost.ok()) RecordPowerLoss(outcome.lost);
}

UnsyncedChunks FileWriter::Unsynced() const {
  absl::MutexLock lock(&mu_);
  UnsyncedChunks chunks = unsynced_;
  chunks.AddAll(syncing_);
  return chunks;
}

Status FileWriter::FlushAll(const std::vector<std::shared_ptr<FileWriter>>& files,
                            Deadline deadline) {
  struct Started {
    FileWriter* file;
    uint64_t errors;
    uint64_t failed_commits;
  };
  std::vector<Started> all;
  for (const std::shared_ptr<FileWriter>& file : files) {
    {
      absl::MutexLock lock(&file->mu_);
      all.push_back({file.get(), file->errors_.count(), file->failed_commits_});
    }
    file->StartFlush();
  }
  Status first_failure;
  for (const Started& started : all) {
    const FileWriter& file = *started.file;
    absl::MutexLock lock(&file.mu_);
    const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(file.mu_) {
      return file.Clean() || file.failed_commits_ != started.failed_commits;
    };
    file.HurryReservation();
    if (!AwaitUntil(file.mu_, ended, deadline)) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "inode {} is not flushed", file.id());
    }
    const bool lost = file.errors_.count() != started.errors;
    if (first_failure.ok()) first_failure = lost ? file.errors_.last() : file.commit_error_;
  }
  return first_failure;
}

// ---- Changes that are ordered with the writes ----

Status FileWriter::WithWritesPaused(const std::function<Status()>& change) {
  {
    absl::MutexLock lock(&mu_);
    const auto alone = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !writes_paused_; };
    if (!AwaitUntil(mu_, alone, Deadline::After(context_.timeout))) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "inode {} is being cut", id());
    }
    writes_paused_ = true;
    rest_of_append_.reset();
  }
  Status status = Flush();
  if (status.ok()) status = change();
  {
    absl::MutexLock lock(&mu_);
    writes_paused_ = false;
    owner_.OnContentsChanged(0, UINT64_MAX);
  }
  owner_.OnMaybeIdle();
  return status;
}

Status FileWriter::WithCommitsPaused(bool sets_modify_time, const std::function<Status()>& change) {
  bool superseded = false;
  uint64_t newest = 0;
  {
    absl::ReleasableMutexLock lock(&mu_);
    // The change waits for the other sharers to commit, and one of them may wait for this one.
    if (shares_ && !Clean()) {
      lock.Release();
      return WithWritesPaused(change);
    }
    ++commit_pauses_;
    const auto quiet = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
      return !contents_.commits().committing();
    };
    if (!AwaitUntil(mu_, quiet, Deadline::After(context_.timeout))) {
      --commit_pauses_;
      return Status::Error(ErrorCode::kDeadlineExceeded, "a commit of inode {} is not answered",
                           id());
    }
    superseded = sets_modify_time && std::exchange(next_effects_.set_modify_time, false);
    newest = last_write_;
  }
  Status status = change();
  {
    absl::MutexLock lock(&mu_);
    if (!status.ok() && superseded && last_write_ == newest) next_effects_.set_modify_time = true;
    --commit_pauses_;
  }
  MaybeCommit();
  owner_.OnMaybeIdle();
  return status;
}

Status FileWriter::ForcePromotion() {
  uint64_t errors_before = 0;
  {
    absl::MutexLock lock(&mu_);
    contents_.set_inline_forbidden(true);
    errors_before = errors_.count();
  }
  Advance();
  absl::MutexLock lock(&mu_);
  const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return !contents_.HasInlineData() || errors_.count() != errors_before;
  };
  RETURN_IF_ERROR(AwaitProgress(ended));
  return contents_.HasInlineData() ? errors_.last() : OkStatus();
}

Status FileWriter::WithDirectWrite(const std::function<Status()>& change) {
  return WithWritesPaused([&]() -> Status {
    {
      absl::MutexLock lock(&mu_);
      RETURN_IF_ERROR(CheckLease());
      direct_write_ = ++last_write_;
    }
    Status status = ForcePromotion();
    if (status.ok()) status = change();
    absl::MutexLock lock(&mu_);
    direct_write_ = kNoWrite;
    block_counts_.ForgetAll();
    return status;
  });
}

Status FileWriter::ReserveRange(uint64_t begin, uint64_t end) {
  const uint64_t size = CommittedAttributes().size();
  if (end <= size) return OkStatus();
  const uint64_t last = (end - 1) / chunk_size();
  for (uint64_t next = std::max(begin, size) / chunk_size(); next <= last;) {
    {
      absl::MutexLock lock(&mu_);
      if (intent_.Covers(static_cast<uint32_t>(next))) {
        ++next;
        continue;
      }
      intent_.Begin();
    }
    v1::ChunkRun chunks;
    chunks.set_first(static_cast<uint32_t>(next));
    chunks.set_count(static_cast<uint32_t>(std::min<uint64_t>(last + 1 - next, kMaxExtendChunks)));
    ASSIGN_OR_RETURN(const v1::EntryResponse entry, SendExtend(chunks));
    next = EndOfRun(chunks);
    absl::MutexLock lock(&mu_);
    Update(entry);
    intent_.AddReserved(chunks.first(), next);
  }
  return OkStatus();
}

UncommittedWrites FileWriter::OnDirectWriteAck(uint64_t offset, const WriteAck& ack) {
  absl::MutexLock lock(&mu_);
  const uint32_t index = contents_.ChunkOf(offset);
  UncommittedWrites writes;
  writes.runs.Add(index);
  writes.present[index] = block_counts_.Note(index, ack.version, ack.present_blocks);
  contents_.ClipToCutsSince(ack.generation, writes);
  AddUnsynced(index, ack.epoch);
  last_progress_ = SystemClock().Now();
  return writes;
}

Status FileWriter::CommitDirectWrite(UncommittedWrites writes, bool clear_set_id) {
  {
    absl::MutexLock lock(&mu_);
    writes.first_write = writes.last_write = std::exchange(direct_write_, kNoWrite);
    contents_.commits().Add(writes);
    NoteModified(clear_set_id);
  }
  return Flush();
}

void FileWriter::TaintIntent() {
  absl::MutexLock lock(&mu_);
  intent_.Taint();
}

// ---- Lost writes ----

WriteErrors::Cursor FileWriter::ErrorCursorForNewHandle() const {
  absl::MutexLock lock(&mu_);
  return errors_.CursorForNewHandle();
}

Status FileWriter::TakeError(WriteErrors::Cursor& cursor) {
  absl::MutexLock lock(&mu_);
  Status error = errors_.Take(cursor);
  if (!error.ok()) losses().OnToldToProgram(id());
  return error;
}

bool FileWriter::HasErrorSince(WriteErrors::Cursor cursor) const {
  absl::MutexLock lock(&mu_);
  return errors_.count() != cursor;
}

Status FileWriter::TakeUnreportedError() {
  absl::MutexLock lock(&mu_);
  return errors_.TakeUnreported();
}

Status FileWriter::FlushAndTakeError() {
  WriteErrors::Cursor cursor = 0;
  {
    absl::MutexLock lock(&mu_);
    cursor = errors_.CursorForNewHandle();
    (void)errors_.TakeUnreported();  // The cursor reports it, so the next handle must not.
  }
  Status flushed = Flush();
  RETURN_IF_ERROR(TakeError(cursor));
  return flushed;
}

void FileWriter::RecordError(const Status& error) {
  absl::MutexLock lock(&mu_);
  errors_.Record(error);
}

void FileWriter::OnPageRefused(const Status& cause) {
  absl::MutexLock lock(&mu_);
  if (!unlinked_) losses().RecordWrite(id(), CauseOfLoss(*this, *context_.metadata, cause), cause);
}

void FileWriter::RecordLoss(const Status& cause) {
  if (abandoned()) return;
  errors_.Record(cause);
  if (!unlinked_) losses().RecordWrite(id(), CauseOfLoss(*this, *context_.metadata, cause), cause);
}

void FileWriter::RecordPowerLoss(const Status& cause) {
  LOG_ERROR("acknowledged data may be lost inode={} cause=\"{}\"", id(), cause);
  errors_.Record(cause);
  if (!unlinked_) losses().RecordWrite(id(), v1::MountLoss::CAUSE_POWER_LOST, cause);
}

// ---- Handles ----

void FileWriter::AddHandle() {
  absl::MutexLock lock(&mu_);
  ++handles_;
  set_abandoned(false);
}

void FileWriter::OnCreated(bool committed) {
  absl::MutexLock lock(&mu_);
  committed ? intent_.BeginWithNewFile() : intent_.Begin();
}

void FileWriter::InheritTaintedIntent() {
  absl::MutexLock lock(&mu_);
  intent_.Begin();
  intent_.Taint();
}

void FileWriter::InheritUnsynced(const UnsyncedChunks& chunks) {
  absl::MutexLock lock(&mu_);
  unsynced_.AddAll(chunks);
  ++acknowledgements_;
}

void FileWriter::OnClose() {
  absl::MutexLock lock(&mu_);
  closing_ = handles_ == 1;
}

void FileWriter::RemoveHandle() {
  {
    absl::MutexLock lock(&mu_);
    if (--handles_ == 0) rest_of_append_.reset();
    set_abandoned(unlinked_ && handles_ == 0);
  }
  owner_.OnMaybeIdle();
}

void FileWriter::OnUnlinked() {
  absl::MutexLock lock(&mu_);
  unlinked_ = true;
  set_abandoned(handles_ == 0);
}

bool FileWriter::IsUnlinked() const {
  absl::MutexLock lock(&mu_);
  return unlinked_;
}

bool FileWriter::HasHandles() const {
  absl::MutexLock lock(&mu_);
  return handles_ > 0;
}

std::optional<FileWriter::IdleState> FileWriter::StateIfIdle() const {
  absl::MutexLock lock(&mu_);
  if (handles_ > 0 || !Clean() || commit_pauses_ > 0) return std::nullopt;
  return IdleState{contents_.attributes(), intent_.state(), unsynced_, errors_.unreported()};
}

// ---- Replies of the metaserver ----

void FileWriter::Update(const v1::EntryResponse& entry, Origin origin) {
  const uint64_t version = entry.attributes().version();
  const uint64_t expected =
      contents_.attributes().version() + (origin == Origin::kOwnChange ? 1 : 0);
  const bool was_cut = entry.file().generation() > contents_.map().generation();
  if (origin == Origin::kOwnChange) owner_.OnOwnChange(version);
  const bool is_own = origin == Origin::kOwnChange && version == expected;
  if (!is_own && contents_.IsResizedBy(entry.attributes())) owner_.OnForeignResize();
  if (!is_own && contents_.HasOtherRights(entry.attributes())) owner_.OnForeignRights();
  if (!is_own && Clean() && contents_.IsWrittenBy(entry.attributes())) {
    foreign_write_seen_ = context_.metadata->session().SilenceClockNow();
    if (origin != Origin::kOwnChange && !CheckLease().ok()) owner_.OnForeignWrite();
  }
  const bool updated = contents_.Update(entry);
  if (updated) contents_outdated_ = false;
  if ((updated || origin == Origin::kLease) && (was_cut || version != expected)) {
    owner_.OnContentsChanged(0, UINT64_MAX);
  }
}

void FileWriter::Learn(const v1::EntryResponse& entry) {
  absl::MutexLock lock(&mu_);
  Update(entry);
}

void FileWriter::LearnOwnChange(const v1::EntryResponse& entry) {
  absl::MutexLock lock(&mu_);
  Update(entry, Origin::kOwnChange);
}

void FileWriter::Revalidate(const v1::EntryResponse& entry) {
  absl::MutexLock lock(&mu_);
  Update(entry, Origin::kLease);
}

void FileWriter::LearnAccessTime(uint64_t version, const v1::Time& time) {
  absl::MutexLock lock(&mu_);
  const v1::Attributes& known = contents_.attributes();
  if (known.version() != version || FromTime(time) <= FromTime(known.access_time())) return;
  v1::EntryResponse entry;
  *entry.mutable_attributes() = known;
  *entry.mutable_attributes()->mutable_access_time() = time;
  *entry.mutable_file() = contents_.map();
  contents_.Update(entry);
}

FileWriter::Reconciled FileWriter::Reconcile(v1::EntryResponse& entry) {
  absl::MutexLock lock(&mu_);
  Update(entry);
  // A listing brings the attributes of a small file without its contents.
  contents_outdated_ = entry.attributes().version() > contents_.attributes().version();
  if (!contents_outdated_) *entry.mutable_attributes() = contents_.attributes();
  Overlay(*entry.mutable_attributes());
  return {contents_.AllocatedBytes(), Clean() && !contents_outdated_};
}

void FileWriter::Overlay(v1::Attributes& attributes) const {
  std::optional<v1::Time> modify_time;
  if (next_effects_.set_modify_time || in_flight_effects_.set_modify_time) {
    modify_time = ToTime(modify_time_);
    if (shares_ && IsOvertaken(*modify_time, attributes)) modify_time.reset();
  }
  OverlayUncommitted(contents_.UncommittedEnd(), modify_time, attributes);
}

// ---- Queries ----

v1::Layout FileWriter::layout() const {
  absl::MutexLock lock(&mu_);
  return contents_.map().layout();
}

uint32_t FileWriter::chunk_size() const {
  absl::MutexLock lock(&mu_);
  return contents_.chunk_size();
}

v1::ChunkAddress FileWriter::AddressOf(uint32_t index) const {
  absl::MutexLock lock(&mu_);
  return contents_.AddressOf(index);
}

bool FileWriter::HasChunk(uint32_t index) const {
  absl::MutexLock lock(&mu_);
  return contents_.PresenceOf(index) == ChunkPresence::kStored;
}

bool FileWriter::NeedsReservation(uint64_t offset, uint64_t end) const {
  absl::MutexLock lock(&mu_);
  return IsUnreserved(offset, end);
}

uint64_t FileWriter::Size() const {
  absl::MutexLock lock(&mu_);
  return contents_.Size();
}

bool FileWriter::IsClean() const {
  absl::MutexLock lock(&mu_);
  return Clean();
}

bool FileWriter::HasUnreportedError() const {
  absl::MutexLock lock(&mu_);
  return !errors_.unreported().ok();
}

bool FileWriter::HasInlineData() const {
  absl::MutexLock lock(&mu_);
  return contents_.HasInlineData();
}

bool FileWriter::HasSetId() const {
  absl::MutexLock lock(&mu_);
  return (contents_.attributes().mode() & (S_ISUID | S_ISGID)) != 0;
}

uint64_t FileWriter::WriteCount() const {
  absl::MutexLock lock(&mu_);
  return last_write_;
}

IntentState FileWriter::intent_state() const {
  absl::MutexLock lock(&mu_);
  return intent_.state();
}

InodeTimes FileWriter::Times() const {
  absl::MutexLock lock(&mu_);
  InodeTimes times = TimesOf(contents_.attributes());
  if (next_effects_.set_modify_time) times.modify = modify_time_;
  return times;
}

BootTime FileWriter::ForeignWriteSeen() const {
  absl::MutexLock lock(&mu_);
  return foreign_write_seen_;
}

uint64_t FileWriter::ContentsVersion() const {
  absl::MutexLock lock(&mu_);
  return contents_outdated_ ? 0 : contents_.attributes().version();
}

v1::Attributes FileWriter::CommittedAttributes() const {
  absl::MutexLock lock(&mu_);
  return contents_.attributes();
}

RunSet FileWriter::CommittedChunks() const {
  absl::MutexLock lock(&mu_);
  return contents_.committed_chunks();
}

std::optional<v1::Attributes> FileWriter::DirtyAttributes() const {
  absl::MutexLock lock(&mu_);
  if (Clean()) return std::nullopt;
  v1::Attributes attributes = contents_.attributes();
  Overlay(attributes);
  return attributes;
}

std::vector<ReadPiece> FileWriter::PlanRead(uint64_t offset, uint64_t length) {
  absl::MutexLock lock(&mu_);
  const uint64_t size = contents_.Size();
  if (offset >= size) return {};
  return contents_.PlanRead(offset, offset + std::min(length, size - offset));
}

bool FileWriter::IsStored(uint64_t begin, uint64_t end) const {
  absl::MutexLock lock(&mu_);
  return contents_.PresenceOf(begin / contents_.chunk_size()) == ChunkPresence::kStored &&
         !contents_.buffer().Touches(begin, end);
}

KnownExtents FileWriter::ExtentsFrom(uint64_t offset) const {
  absl::MutexLock lock(&mu_);
  return contents_.ExtentsFrom(offset);
}

}  // namespace cairn::client
