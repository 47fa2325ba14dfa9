// Answers the MountCalls of programs (common/mount_request.h).
#include <algorithm>
#include <cstddef>
#include <cstring>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "cairn/v1/methods.pb.h"
#include "cairn/v1/transaction.pb.h"
#include "fuse_client/command_caller.h"
#include "fuse_client/crashed_mount.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_link.h"

namespace cairn::fuse {
namespace {

void ReplyWithPart(fuse_req_t request, const MountCall& part) {
  fuse_reply_ioctl(request, 0, &part, offsetof(MountCall, bytes) + part.size);
}

Result<InodeId> FindInodeOfCall(MountedFileSystem& files, const Identity& who, InodeId directory,
                                const MountCall& call) {
  const std::string_view name(call.name.data(), strnlen(call.name.data(), call.name.size()));
  if (name.empty()) return directory;
  Identity plain = who;
  plain.is_unprivileged = false;  // A lookup yields only the inode, and older leaders lack this.
  ASSIGN_OR_RETURN(const Entry entry, files.Lookup(plain, directory, name));
  return InodeId(entry.attributes.st_ino);
}

Result<CoveredInodes> CoveredFor(fuse_req_t request, const Identity& who, DescriptorCalls& calls) {
  if (auto known = calls.covered()) return *std::move(known);
  ASSIGN_OR_RETURN(CoveredInodes covered, FindCoveredInodes(request, who));
  calls.set_covered(covered);
  return covered;
}

Result<Entry> LookUpBelow(MountedFileSystem& files, Identity who, InodeId directory,
                          const std::string& path) {
  who.is_unprivileged = false;  // As in FindInodeOfCall().
  Result<Entry> entry = Fail(ErrorCode::kNotFound, "the path is empty");
  for (const auto part : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    if (part == ".") continue;
    entry = files.Lookup(who, directory, std::string(part));
    RETURN_IF_ERROR(entry);
    directory = InodeId(entry->attributes.st_ino);
  }
  return entry;
}

// As with rename(2) and link(2), what a job moves is its output, even if the caller syncs nothing.
void NoteMovedBySteps(fuse_req_t request, const Identity& who, InodeId directory,
                      const v1::TransactRequest& transaction) {
  const auto note = [&](const std::string& path) {
    ScopesOf(request).OnMoved({KernelLink::CallingThread(), KernelLink::CallingUser()}, [&] {
      return LookUpBelow(FileSystemOf(request), who, directory, path);
    });
  };
  for (const v1::Step& step : transaction.steps()) {
    if (!step.source().empty()) note(step.source());
    if (step.kind() == v1::Step::EXCHANGE) note(step.path());
  }
}

// As with rename(2) and link(2), a file is synced before it becomes a job. A sequential name is
// incomplete, and may be empty.
Status SyncNewJobs(MountedFileSystem& files, const Identity& who, InodeId directory,
                   const v1::TransactRequest& transaction) {
  const auto sync = [&](const std::string& source, const std::string& target) {
    const size_t name = target.rfind('/') + 1;
    const Result<Entry> parent = LookUpBelow(files, who, directory, target.substr(0, name));
    return files.SyncBeforeNaming(parent ? InodeId(parent->attributes.st_ino) : directory,
                                  target.substr(name),
                                  [&] { return LookUpBelow(files, who, directory, source); });
  };
  for (const v1::Step& step : transaction.steps()) {
    if (!step.source().empty()) RETURN_IF_ERROR(sync(step.source(), step.path()));
    if (step.kind() == v1::Step::EXCHANGE) RETURN_IF_ERROR(sync(step.path(), step.source()));
  }
  return OkStatus();
}

// The transaction itself reports a malformed request or an outage.
Status PrepareContents(fuse_req_t request, const Identity& who, InodeId directory,
                       std::string_view bytes) {
  v1::TransactRequest transaction;
  if (!transaction.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return OkStatus();
  // Unlike a written file, the data of a step cannot inherit the mark of an incomplete input.
  const auto is_put = [](const v1::Step& step) { return step.kind() == v1::Step::PUT; };
  if (std::ranges::any_of(transaction.steps(), is_put)) {
    RETURN_IF_ERROR(
        ScopesOf(request).CheckInputsOf({KernelLink::CallingThread(), KernelLink::CallingUser()}));
  }
  // A published file must be complete, even if the mount dies next.
  const auto has_source = [](const v1::Step& step) { return !step.source().empty(); };
  if (std::ranges::any_of(transaction.steps(), has_source)) {
    NoteMovedBySteps(request, who, directory, transaction);
    AwaitReleases(request);
    RETURN_IF_ERROR(SyncNewJobs(FileSystemOf(request), who, directory, transaction));
    (void)FileSystemOf(request).ReportCloses(Deadline::After(std::chrono::seconds(2))).ok();
  }
  return OkStatus();
}

Result<std::string> RunTransaction(fuse_req_t request, Identity who, InodeId directory,
                                   DescriptorCalls& calls, std::string_view bytes) {
  MountContext& context = ContextOf(request);
  who.deletion = context.deletions.DeletionOf(KernelLink::CallingThread());
  ASSIGN_OR_RETURN(CoveredInodes covered, CoveredFor(request, who, calls));
  const TransactionOrigin origin{directory, calls.owner(), KernelLink::CallingThread(),
                                 calls.may_change, std::move(covered.barriers)};
  RETURN_IF_ERROR(PrepareContents(request, who, directory, bytes));
  Result<std::string> response = context.files.Transact(who, origin, bytes);
  // The descriptor of a caller that was killed is released while its call goes on.
  if (calls.is_closed) context.files.EndTransactions(calls.owner());
  return response;
}

Result<std::string> AllowChanges(MountContext& context, InodeId directory, DescriptorCalls& calls,
                                 std::string_view key) {
  if (!context.change_keys.Take(directory, key)) {
    return Fail(ErrorCode::kReadOnly, "the key was not set through this directory");
  }
  calls.may_change = true;
  return std::string();
}

Result<std::string> Redirect(MountContext& context, DescriptorCalls& calls, std::string_view key) {
  const InodeId directory = context.directory_keys.TakeDirectory(key);
  if (directory != InodeId() && calls.Bind(directory) == directory) return std::string();
  return Fail(ErrorCode::kInvalidArgument, "the key is unknown, or the descriptor has been used");
}

bool OnlyReads(uint32_t method, const DescriptorCalls& calls, const std::string& bytes) {
  if (!calls.may_change) return true;
  const auto is_get = [](const v1::Step& step) { return step.kind() == v1::Step::GET; };
  v1::TransactRequest transaction;
  return method == v1::FILES_TRANSACT && transaction.ParseFromString(bytes) &&
         std::ranges::all_of(transaction.steps(), is_get);
}

}  // namespace

void AnswerMountCall(fuse_req_t request, InodeId directory, const fuse_file_info* file,
                     const MountCall& call) {
  MountContext& context = ContextOf(request);
  const std::shared_ptr<DescriptorCalls> calls = CallsOf(request, file);
  const auto reply = [request, &context, handle = file->fh](const MountCall& part) {
    RecordDirectory(context, handle);
    ReplyWithPart(request, part);
  };
  if (calls->is_broken) return reply(DescribeInterruptedCall());
  if (call.method == 0) return reply(calls->reply().TakePart());
  const auto done = [reply, calls, number = calls->reply().BeginCall(),
                     gate = context.late_replies](Result<std::string> response) {
    const MountCall first = calls->reply().Finish(number, std::move(response));
    gate->IfOpen([&] { reply(first); });
  };
  const Result<std::optional<std::string>> bytes = calls->AddPart(call);
  if (!bytes) return done(Fail(bytes.error()));
  const std::optional<std::string>& whole = *bytes;
  if (!whole) return done(std::string());
  if (call.method == kRedirectMethod) return done(Redirect(context, *calls, *whole));
  directory = calls->Bind(directory);
  if (call.method == kAllowChangesMethod) {
    return done(AllowChanges(context, directory, *calls, *whole));
  }
  const bool has_one_part = whole->size() == call.size;  // Earlier parts would not come again.
  if (has_one_part && OnlyReads(call.method, *calls, *whole)) AllowRepeatAfterCrash(request);
  const Result<Identity> who = IdentifyCommandCaller(request);
  if (!who) return done(Fail(who.error()));
  if (call.code == kInterruptibleCall) AllowInterrupt(request);
  // Only the directory itself is known to lie on a mount that may be changed.
  if (call.method == v1::FILES_TRANSACT) {
    if (call.name[0] == '\0') return done(RunTransaction(request, *who, directory, *calls, *whole));
    return done(
        Fail(ErrorCode::kInvalidArgument,
             "a transaction must be addressed to the open directory, not to an entry in it"));
  }
  const Result<InodeId> inode = FindInodeOfCall(context.files, *who, directory, call);
  if (!inode) return done(Fail(inode.error()));
  const auto covered = [&] { return CoveredFor(request, *who, *calls); };
  const auto on_waiting = [&] {
    if (has_one_part) AllowRepeat(request);
  };
  const CallOrigin origin{
      .inode = *inode,
      .may_change = calls->may_change && call.name[0] == '\0',
      .find_barriers = [&] { return MemberOf(covered(), &CoveredInodes::barriers); },
      .find_hidden = [&] { return MemberOf(covered(), &CoveredInodes::hidden); },
      .on_waiting = on_waiting};
  if (call.method == v1::FILES_CREATE_SNAPSHOT) {
    const Status synced =
        ScopesOf(request).BeforeSnapshot({KernelLink::CallingThread(), KernelLink::CallingUser()},
                                         std::min(context.timeout, kLongestWriteBack));
    if (!synced.ok()) return done(Fail(synced));
  }
  context.files.CallFiles(*who, origin, call.method, *whole, done);
}

}  // namespace cairn::fuse
