// Answers the MountCalls of programs (common/mount_request.h).
#include <cstddef>
#include <cstring>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "cairn/v1/methods.pb.h"
#include "common/proc_file.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_link.h"

namespace cairn::fuse {
namespace {

MountContext& ContextOfCall(fuse_req_t request) {
  return *static_cast<MountContext*>(fuse_req_userdata(request));
}

void ReplyWithPart(fuse_req_t request, CallReply& reply) {
  MountCall part;
  reply.TakePart(part);
  fuse_reply_ioctl(request, 0, &part, offsetof(MountCall, bytes) + part.size);
}

Result<InodeId> FindInodeOfCall(MountedFileSystem& files, const Identity& who, InodeId directory,
                                const MountCall& call) {
  const std::string_view name(call.name.data(), strnlen(call.name.data(), call.name.size()));
  if (name.empty()) return directory;
  ASSIGN_OR_RETURN(const Entry entry, files.Lookup(who, directory, name));
  return InodeId(entry.attributes.st_ino);
}

// The caller may have no right to the directories above its bind mount, and root may be squashed.
Result<InodeId> FindCoveredInode(const MountContext& context, const Identity& who,
                                 const std::string& path) {
  InodeId inode = context.link->root();
  for (const auto part : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    const std::string name(part);
    Result<Entry> entry = context.files.Lookup(Identity(), inode, name);
    if (!entry) entry = context.files.Lookup(who, inode, name);
    RETURN_IF_ERROR(entry);
    inode = InodeId(entry->attributes.st_ino);
  }
  return inode;
}

Result<std::vector<uint64_t>> FindBarriers(const MountContext& context, const Identity& who,
                                           uint32_t thread) {
  const std::string process = thread == 0 ? "self" : std::to_string(thread);
  const std::vector<MountEntry> mounts =
      ParseMountInfo(ReadProcFile("/proc/" + process + "/mountinfo"));
  std::vector<uint64_t> barriers;
  for (const std::string& path : CoveredPaths(mounts, context.link->device())) {
    const Result<InodeId> inode = FindCoveredInode(context, who, path);
    if (inode) {
      barriers.push_back(inode->value);
    } else if (inode.error().code() >= ErrorCode::kIoError) {
      return Fail(inode.error());
    }
  }
  return barriers;
}

Result<std::vector<uint64_t>> BarriersOf(const MountContext& context, const Identity& who,
                                         DescriptorCalls& calls) {
  if (auto known = calls.barriers()) return *std::move(known);
  ASSIGN_OR_RETURN(std::vector<uint64_t> barriers,
                   FindBarriers(context, who, KernelLink::CallingThread()));
  calls.set_barriers(barriers);
  return barriers;
}

Result<std::string> RunTransaction(const MountContext& context, const Identity& who,
                                   InodeId directory, DescriptorCalls& calls,
                                   std::string_view bytes) {
  TransactionOrigin origin{directory, calls.owner(), KernelLink::CallingThread(), calls.may_change};
  ASSIGN_OR_RETURN(origin.barriers, BarriersOf(context, who, calls));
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

}  // namespace

void AnswerMountCall(fuse_req_t request, InodeId directory, const fuse_file_info* file,
                     const MountCall& call) {
  MountContext& context = ContextOfCall(request);
  const std::shared_ptr<DescriptorCalls> calls = CallsOf(file);
  if (call.method == 0) return ReplyWithPart(request, calls->reply());
  const auto done = [request, calls, gate = context.late_replies](Result<std::string> response) {
    calls->reply().Keep(std::move(response));
    gate->IfOpen([&] { ReplyWithPart(request, calls->reply()); });
  };
  const Result<std::optional<std::string>> bytes = calls->AddPart(call);
  if (!bytes) return done(Fail(bytes.error()));
  const std::optional<std::string>& whole = *bytes;
  if (!whole) return done(std::string());
  if (call.method == kAllowChangesMethod) {
    return done(AllowChanges(context, directory, *calls, *whole));
  }
  Identity who = CallerOf(request);
  // Only the directory itself is known to lie on a mount that may be changed.
  if (call.method == v1::FILES_TRANSACT) {
    who.deletion = context.deletions.DeletionOf(KernelLink::CallingThread());
    if (call.name[0] == '\0') return done(RunTransaction(context, who, directory, *calls, *whole));
    return done(Fail(ErrorCode::kInvalidArgument, "a transaction is about the directory itself"));
  }
  const Result<InodeId> inode = FindInodeOfCall(context.files, who, directory, call);
  if (!inode) return done(Fail(inode.error()));
  const CallOrigin origin{.inode = *inode,
                          .may_change = calls->may_change && call.name[0] == '\0',
                          .find_barriers = [&] { return BarriersOf(context, who, *calls); }};
  context.files.CallFiles(who, origin, call.method, *whole, done);
}

}  // namespace cairn::fuse
