// Questions that are answered from what this mount has under lease, and what it does to get one.
#include <fcntl.h>

#include <utility>

#include "cairn/v1/records.pb.h"
#include "client/attributes.h"
#include "client/mount.h"
#include "common/backoff.h"
#include "permissions/access.h"

namespace cairn::client {

namespace {
// With no metaserver to be reached the chunkservers' word has to do for an open file.
constexpr Duration kAskBeforeRead = std::chrono::seconds(2);
constexpr Duration kAskAgain = std::chrono::seconds(5);
// For a lease that others are about to let go of; then a read goes without.
constexpr int kTriesForLease = 3;

// Of the contents; 0: older than what a listing told of.
uint64_t KnownVersion(const InodeState& state) {
  absl::MutexLock lock(&state.mu);
  return state.is_behind ? 0 : state.attributes.version();
}
}  // namespace

Result<v1::EntryResponse> Mount::AttributesOf(InodeId inode) {
  if (std::optional<v1::EntryResponse> held = leases_.Find(inode)) return *std::move(held);
  return FetchAttributes(inode);
}

Result<v1::EntryResponse> Mount::LookUp(const Identity& who, InodeId parent,
                                        std::string_view name) {
  const std::optional<InodeId> child = leases_.FindName(parent, name);
  const std::optional<v1::Attributes> directory =
      child ? leases_.FindAttributes(parent) : std::nullopt;
  if (directory) {
    RETURN_IF_ERROR(cairn::CheckAccess(*directory, ToCaller(who), kMayExecute));
    if (*child == InodeId(0)) return Fail(ErrorCode::kNotFound, "no such name");
    Result<v1::EntryResponse> entry = AttributesOf(*child);
    // Gone means that the name is, too, or stands for something else by now.
    if (entry || entry.error().code() != ErrorCode::kStaleHandle) return entry;
  }
  ASSIGN_OR_RETURN(v1::EntryResponse found, FetchEntry(who, parent, name));
  Renamed(found.also(), parent, name, InodeId(found.attributes().inode()));
  if (!found.has_attributes()) return Fail(ErrorCode::kNotFound, "no such name");
  return found;
}

void Mount::Renamed(const google::protobuf::RepeatedPtrField<v1::Witness>& also, InodeId directory,
                    std::string_view name, std::optional<InodeId> child) {
  for (const v1::Witness& witness : also) {
    if (InodeId(witness.attributes().inode()) != directory) continue;
    const uint64_t version = child ? witness.attributes().version() : 0;
    return leases_.LearnName(directory, version, name, child.value_or(InodeId(0)));
  }
  leases_.LearnName(directory, 0, name, InodeId(0));
}

std::optional<MountedFileSystem::Opened> Mount::OpenHere(const Identity& who, InodeId inode,
                                                         int flags) {
  if ((flags & O_TRUNC) != 0) return std::nullopt;
  std::optional<v1::EntryResponse> held = leases_.Find(inode);
  if (!held || !held->has_file() || held->attributes().links() == 0) return std::nullopt;
  v1::InodeRecord record;
  *record.mutable_attributes() = held->attributes();
  // Why not is for the metaserver to say.
  if (!CheckOpen(record, ToCaller(who), static_cast<uint32_t>(flags)).ok()) return std::nullopt;
  uint64_t errors = 0;
  bool keep_cache = false;
  const InodeStatePtr state =
      table_.Reopen(inode, session_.Current(), [&](const InodeState& known) {
        known.mu.AssertHeld();
        const int mode = flags & O_ACCMODE;
        const bool suits = (mode == O_WRONLY || !known.tokens.read.token.empty()) &&
                           (mode == O_RDONLY || !known.tokens.write.token.empty());
        errors = known.errors - (known.error_untold ? 1 : 0);
        keep_cache = known.cached_version == held->attributes().version();
        return suits;
      });
  if (state == nullptr) return std::nullopt;
  {
    absl::MutexLock lock(&state->mu);
    state->cached_version = held->attributes().version();
    if (!keep_cache) state->cache.Clear();
  }
  Entry entry = ToEntry(*std::move(held));
  entry.keep_cache = keep_cache;
  return Opened{entry, std::make_shared<OpenFile>(state, flags, errors)};
}

Status Mount::PrepareRead(const InodeStatePtr& state, uint64_t offset) {
  if (options_.leases) {
    // With an older size the answer would be too short, and the kernel cuts its pages there.
    if (leases_.MayRead(state->id, KnownVersion(*state))) return OkStatus();
    const Duration::rep alone = alone_since_;
    if (alone != 0 && !leases_.IsKept() &&
        clock_.Now().since_boot.count() - alone < kAskAgain.count()) {
      return OkStatus();
    }
  } else {
    absl::MutexLock lock(&state->mu);
    if (offset < state->Size() && !state->is_behind) return OkStatus();
  }
  Backoff backoff;
  const WaitForLease wait(*state);
  for (int tries = 1;; ++tries) {
    ASSIGN_OR_RETURN(const bool answered, LearnToRead(state));
    const bool has_lease = !answered || !options_.leases || leases_.MayRead(state->id);
    if (has_lease || tries == kTriesForLease) return OkStatus();
    backoff.Sleep(Deadline::After(options_.timeout));
  }
}

Result<bool> Mount::LearnToRead(const InodeStatePtr& state) {
  v1::GetAttributesRequest request;
  request.set_inode(state->id.value);
  request.set_session(state->session.value);
  request.set_to_read(true);
  const Duration patience = options_.leases ? kAskBeforeRead : options_.timeout;
  const Deadline deadline = Deadline::After(options_.timeout);
  auto ask = [&] {
    return metadata_.Query<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request,
                                              Earlier(deadline, patience));
  };
  Result<v1::EntryResponse> entry = ask();
  while (!entry.has_value()) {
    const bool gives_up = !IsTransient(entry.error().code()) || deadline.Passed();
    if (!options_.leases || gives_up) return Fail(std::move(entry.error()));
    if (!leases_.IsKept()) {
      alone_since_ = clock_.Now().since_boot.count();
      return false;
    }
    entry = ask();  // a metaserver is there: it waits for whoever writes the file
  }
  alone_since_ = 0;
  absl::MutexLock lock(&state->mu);
  if (entry->attributes().version() != state->attributes.version()) state->cache.Clear();
  state->Learn(*entry);
  return true;
}

Status Mount::AsWriter(const InodeStatePtr& state, const std::function<Status()>& change,
                       bool of_page) {
  Status changed = change();
  while (changed.code() == ErrorCode::kWouldBlock) {
    RETURN_IF_ERROR(BecomeWriter(state, of_page));
    changed = change();
  }
  return changed;
}

Status Mount::BecomeWriter(const InodeStatePtr& state, bool of_page) {
  const Deadline deadline = Deadline::After(options_.timeout);
  Backoff backoff;
  v1::ExtendRequest request;
  request.set_inode(state->id.value);
  std::optional<WaitForLease> wait;
  if (of_page) {
    // Its bytes are there, and must not come after those of whoever wants the lease (rule L4).
    request.mutable_chunks();
  } else {
    wait.emplace(*state);
  }
  for (;;) {
    {
      // A commit that is on its way says that writing has ended: it must not end what begins now.
      absl::MutexLock lock(&state->mu);
      auto begins = [&]()
                        ABSL_SHARED_LOCKS_REQUIRED(state->mu) { return !state->extension.ends(); };
      AwaitUntil(state->mu, begins, deadline);
      request.set_token(state->tokens.write.token);
    }
    ASSIGN_OR_RETURN(const auto entry, metadata_.Change<v1::EntryResponse>(
                                           v1::METADATA_EXTEND, request, state->session));
    {
      absl::MutexLock lock(&state->mu);
      if (entry.attributes().version() != state->attributes.version()) state->cache.Clear();
      state->Learn(entry);
      state->extension.BeginWriting();
      if (of_page && state->takes_pages) return OkStatus();
    }
    if (leases_.MayWrite(state->id)) return OkStatus();
    // Recalled already, or the metaserver has just begun to lead.
    if (!backoff.Sleep(deadline)) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "inode {} is written by others",
                           state->id);
    }
  }
}

}  // namespace cairn::client
