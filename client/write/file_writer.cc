#include "client/write/file_writer.h"

#include <algorithm>
#include <utility>

#include "client/metadata/conversions.h"
#include "client/metadata/quota_calls.h"
#include "common/backoff.h"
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

}  // namespace

FileWriter::FileWriter(const WriteContext& context, Owner& owner, InodeId id, SessionId session)
    : ReadableFile(id, session),
      context_(context),
      owner_(owner),
      progress_(context.timeout,
                [this] {
                  return IsSending() ? context_.chunks->scheduler().last_acknowledged()
                                     : BootTime();
                }),
      admission_(context.metadata->leases(), id),
      charges_(contents_, rounds_, session, id) {}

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

// The wait for an allowance holds neither the lock nor memory of the buffer. The kernel may have
// the pages of the write locked meanwhile (rule L4).
Status FileWriter::BufferPiece(uint64_t& offset, WriteKind kind, std::span<const std::byte> data) {
  std::optional<Charge> charge;
  QuotaNeed need;
  for (;;) {
    Status status = TryBufferPiece(offset, kind, data, charge, need);
    if (status.code() != ErrorCode::kQuotaExceeded) return status;
    const KernelPages::LeaseWait wait(owner_.kernel_pages(), {offset, offset + data.size()});
    ASSIGN_OR_RETURN(charge,
                     SpendAllowance(*context_.metadata, need, Deadline::After(context_.timeout)));
  }
}

Status FileWriter::TryBufferPiece(uint64_t& offset, WriteKind kind, std::span<const std::byte> data,
                                  std::optional<Charge>& quota_charge, QuotaNeed& need) {
  BootTime began = SystemClock().Now();
  const uint64_t charge = MaxChargeOf(data.size());
  RETURN_IF_ERROR(AcquireBudget(offset, kind, data.size(), began));
  const uint64_t assumed = offset;
  bool first = false;
  {
    absl::MutexLock lock(&mu_);
    Status admitted = Admit(offset, kind, data.size(), began);
    const ByteRange bytes{offset, offset + data.size()};
    Allowances& allowances = context_.metadata->session().allowances();
    // A program has stored into a page already, so it cannot be refused (rule Q2).
    const bool counts = !kind.writeback && !kind.overwrites && allowances.any();
    if (admitted.ok() && counts && !charges_.TryCharge(bytes, allowances, quota_charge)) {
      need = charges_.NeedOf(bytes);
      admitted = Status(ErrorCode::kQuotaExceeded, "no quota allowance available");
    }
    if (!admitted.ok()) {
      offset = assumed;
      context_.budget->Release(charge);
      return admitted;
    }
    WriteBuffer& buffer = contents_.buffer();
    if (buffer.empty()) NoteProgress();
    const uint64_t before = buffer.charge();
    buffer.Insert(offset, data, rounds_.AddWrite());
    if (kind.writeback) last_mapped_write_ = rounds_.newest();
    if (!kind.is_awaited) last_unawaited_write_ = rounds_.newest();
    if (kind.is_awaited) contents_.AllowInlineOverwrites();  // A chunk may find no space.
    owner_.OnContentsChanged(offset, offset + data.size());
    first = commits_.OnModified(context_.metadata->session().file_clock().Now(), kind.clear_set_id);
    references_.OnWrite();
    admission_.OnBuffered(kind, context_.timeout);
    if (buffer.charge() > context_.file_buffer_bytes / 2 || context_.budget->Tight()) {
      rounds_.RequestFlush();
    }
    // Merged segments cost less than their parts, so more than the charge may go back.
    context_.budget->Release(charge + before - buffer.charge());
    ArmTimer();
  }
  if (first) context_.kernel->OnFirstWrite(id());
  if (offset != assumed) owner_.OnAppendMoved();
  return OkStatus();
}

Status FileWriter::AcquireBudget(uint64_t offset, WriteKind kind, size_t length, BootTime& began) {
  const uint64_t charge = MaxChargeOf(length);
  bool file_is_full = false;
  bool is_load = false;
  {
    absl::MutexLock lock(&mu_);
    file_is_full = contents_.buffer().charge() + charge > context_.file_buffer_bytes;
    is_load = contents_.map().placement().later_pool() != 0 && !kind.writeback;
  }
  // What is buffered must be stored before the file can move, so the wait comes before that.
  LoadPacer& pacer = context_.metadata->session().load_pacer();
  while (is_load && !pacer.TryTake(length)) {
    const KernelPages::LeaseWait wait(owner_.kernel_pages(), {offset, offset + length});
    pacer.Await();
    began = SystemClock().Now();
  }
  if (file_is_full) StartFlush();
  if (context_.budget->TryAcquire(charge)) return OkStatus();
  const SendScheduler& scheduler = context_.chunks->scheduler();
  // A recall must get past the pages that this write has locked (rule L4).
  std::optional<KernelPages::LeaseWait> wait;
  if (!kind.writeback) wait.emplace(owner_.kernel_pages(), ByteRange{offset, offset + length});
  WriteBudget::Request request(*context_.budget, charge);
  for (bool first = true; !progress_.Expiry(began).Passed(); first = false) {
    // A mapped page is dirty already. Left in the kernel, it could miss a recall or an unmount.
    if (kind.writeback && context_.budget->TryAcquireMemory(charge)) return OkStatus();
    const Deadline deadline = progress_.Expiry(began);
    const bool may_overdraw = MayOverdraw(offset, length, Earlier(deadline, kBudgetRecheck));
    if (may_overdraw && context_.budget->TryOverdraw(charge)) return OkStatus();
    // While frames are queued, flushing partial ones would free nothing sooner.
    if (first && !scheduler.HasQueuedFrames()) context_.start_flushing_all();
    if (request.Await(Earlier(deadline, kBudgetRecheck))) return OkStatus();
    if (scheduler.IsDraining() && (IsSending() || !HasKeptWrites()))
      began = std::max(began, scheduler.last_acknowledged());
  }
  Status full = TimedOut("the mount's write buffer is full");
  LOG_WARN("write refused inode={} cause=\"{}\"", id(), full);
  return full;
}

// Kept writes may fill the budget for hours. A file whose servers are well then goes on with one
// write at a time, so that it cannot use up the overdraft if they fail too.
bool FileWriter::MayOverdraw(uint64_t offset, size_t length, Deadline deadline) {
  if (!context_.chunks->kept().Any() || context_.chunks->scheduler().HasQueuedFrames())
    return false;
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
Status FileWriter::Admit(uint64_t& offset, WriteKind kind, size_t length, BootTime began) {
  const ByteRange bytes{offset, offset + length};
  const auto has_room = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    const WriteBuffer& buffer = contents_.buffer();
    return !admission_.MustWait(bytes, commits_.paused()) &&
           (buffer.empty() || buffer.charge() + MaxChargeOf(length) <= context_.file_buffer_bytes);
  };
  if (!progress_.Await(mu_, has_room, began)) return TimedOut("the file's write buffer is full");
  if (kind.writeback) RETURN_IF_ERROR(owner_.CheckPages(offset, offset + length));
  const BufferAdmission::Authority authority = admission_.AuthorityFor(kind, bytes);
  if (authority == BufferAdmission::Authority::kRange) {
    contents_.set_inline_forbidden(true);  // Inline data would replace the whole file (rule L6).
  } else if (authority == BufferAdmission::Authority::kNeedsLease) {
    RETURN_IF_ERROR(CheckLease());
  }
  if (kind.append) offset = contents_.Size();
  const uint64_t limit = MaxFileSize(contents_.chunk_size());
  if (offset <= limit && length <= limit - offset) return OkStatus();
  return Status::Error(ErrorCode::kFileTooBig, "inode {}: offset {} exceeds the maximum file size",
                       id(), offset);
}

// This runs under the lock, so a recall that has downgraded the lease sees every admitted write.
bool FileWriter::HasLeaseAt(uint64_t version) const {
  return context_.metadata->leases().MayWrite(id(), version) && !intent_.ending();
}

Status FileWriter::CheckLease() const {
  if (HasLeaseAt(contents_.attributes().version())) return OkStatus();
  return Status::Error(ErrorCode::kWouldBlock, "no write lease on inode {}", id());
}

bool FileWriter::HasLease() const {
  absl::MutexLock lock(&mu_);
  return CheckLease().ok();
}

Status FileWriter::AcquireLease(bool for_writeback, std::optional<ByteRange> enough) {
  Deadline deadline = Deadline::After(context_.timeout);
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
        request.set_holds_ranges(admission_.HasRanges());
      }
    }
    ASSIGN_OR_RETURN(const v1::EntryResponse entry, SendExtend(chunks, std::move(request)));
    if (context_.metadata->session().AwaitsBacklog()) deadline = Deadline::After(context_.timeout);
    absl::MutexLock lock(&mu_);
    Update(entry, Origin::kLease);
    intent_.Begin();
    charges_.set_directory(DirectoryOf(entry));
    if (for_writeback && admission_.accepts_writeback()) return OkStatus();
    // The lease may be recalled already, and a new leader grants none at first.
    const ByteRange range{entry.range().begin(), entry.range().end()};
    if (entry.has_range() && admission_.OnRangeGranted(ticket, range)) return OkStatus();
    if (context_.metadata->leases().MayWrite(id())) {
      admission_.OnLeaseGranted();
      return OkStatus();
    }
  } while (context_.lease_backoffs->Sleep(id(), backoff, deadline));
  return Status::Error(ErrorCode::kDeadlineExceeded,
                       "timed out waiting for other mounts that are writing to inode {}", id());
}

void FileWriter::AcceptWriteback(bool accept) {
  absl::MutexLock lock(&mu_);
  admission_.AcceptWriteback(accept);
}

// Only the time between the two parts is short. Either part may wait long inside the mount.
void FileWriter::BeginAppend() {
  absl::MutexLock lock(&mu_);
  admission_.BeginAppend(context_.timeout);
}

void FileWriter::EndAppend() {
  absl::MutexLock lock(&mu_);
  admission_.EndAppend(context_.rest_of_append);
}

void FileWriter::AwaitRestOfAppend() {
  const Deadline limit = Deadline::After(timing::kRecall);
  absl::MutexLock lock(&mu_);
  const std::optional<Deadline>& expected = admission_.rest_of_append();
  const auto arrived = [&expected] { return !expected; };
  while (expected && !expected->Passed() && !limit.Passed()) {
    AwaitUntil(mu_, arrived, Earlier(*expected, context_.rest_of_append));
  }
  admission_.ForgetRestOfAppend();
}

uint64_t FileWriter::StartFlush() {
  uint64_t newest = 0;
  {
    absl::MutexLock lock(&mu_);
    rounds_.RequestFlush();
    newest = rounds_.newest();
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
    clean = rounds_.IsClean() && !IsEmptyCommitDue() && !NextCommitPromotes();
    charges_.ReleaseCommitted();  // Their writes may have been dropped.
    rounds_.RequestFlush();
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
  if (contents_.buffer().in_flight() >= kMaxFramesInFlight) return std::nullopt;
  std::optional<uint32_t> index;
  WriteWindow window;
  const auto window_at = [&](uint64_t offset) ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    if (index != contents_.ChunkOf(offset)) {
      index = contents_.ChunkOf(offset);
      window = context_.chunks->WindowOf(contents_.map().layout(), *index);
    }
    return window;
  };
  return contents_.buffer().Take(rounds_.send_up_to(), window_at);
}

void FileWriter::Advance() {
  bool has_waiting = false;
  for (;;) {
    std::optional<Segment> frame;
    {
      absl::MutexLock lock(&mu_);
      WriteBuffer& buffer = contents_.buffer();
      if (contents_.FitsInline()) {
        if (buffer.oldest_write() <= rounds_.send_up_to()) contents_.QueueBufferInline();
      } else {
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
      NoteProgress();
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

// ---- Sent and acknowledged ----

void FileWriter::Send(const Segment& frame) {
  ChunkWrite write = ChunkWrite::Of(frame.offset, frame.payload());
  write.keep = ChunkWrite::Keep::kWrittenBytes;
  {
    absl::MutexLock lock(&mu_);
    write.durability.sync = syncs_.SyncsItself(frame);
    if (appends_.CarriesRecord(frame)) write.durability.append_time = commits_.modify_time();
    write.is_urgent = waiters_ > 0 || write.durability.sync;
    write.is_shared = admission_.is_shared();
    if (frame.first_write <= last_mapped_write_) write.keep = ChunkWrite::Keep::kMappedPages;
  }
  context_.chunks->Write(Shared(), std::move(write), Deadline::After(context_.background_timeout),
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
      NoteProgress();
      status.ok() ? commits_.OnFrameStored(frame, ack) : DropFrame(frame, status);
      appends_.OnFrameStored(frame, ack);
      if (status.ok() && !ack.synced)
        syncs_.Add(contents_.ChunkOf(frame.offset), ack.epoch, ack.place);
    }
    if (!rounds_.IsClean()) ArmTimer();
    const bool awaits_timer = !commits_.IsDue() && !rounds_.IsClean();
    if (buffer.empty() && (advancing_waiters_ > 0 || awaits_timer)) return;
  }
  context_.pool->Submit([self = Shared()] {
    self->Advance();
    self->owner_.OnMaybeIdle();
  });
}

void FileWriter::DropFrame(const Segment& frame, const Status& cause) {
  if (cause.code() == ErrorCode::kNoSpace && frame.first_write > last_unawaited_write_) {
    // The calls that wrote it fail, so nothing that was accepted is lost.
    context_.kernel->OnWriteFailed(owner_.kernel_pages());
    errors_.Record(cause);
  } else {
    if (!abandoned()) {
      LOG_ERROR("buffered data lost inode={} offset={} bytes={} cause=\"{}\"", id(), frame.offset,
                frame.length, cause);
    }
    RecordLoss(cause);
  }
  // The frame may have been stored all the same, past the size or in a chunk that no row lists.
  const uint32_t chunk = contents_.ChunkOf(frame.offset);
  const bool needs_cut = frame.end() > contents_.attributes().size()
                             ? intent_.Covers(chunk)
                             : contents_.PresenceOf(chunk) != ChunkPresence::kStored;
  if (needs_cut) NoteFailedWrite(frame.end());
  commits_.OnFrameLost();
}

}  // namespace cairn::client
