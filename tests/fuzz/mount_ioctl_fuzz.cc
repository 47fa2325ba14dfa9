// The ioctl(2) requests that any user can send to a mount, from the FUSE callback to the request
// that would go to the leader. ioctl_step.h describes the input.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>

#include "client/metadata/call_requests.h"
#include "fuse_client/mount_requests.h"
#include "metaserver/machine/transactions/request_check.h"
#include "namespace/names.h"
#include "tests/fuse_client/fake_file_system.h"
#include "tests/fuzz/fake_fuse_bridge.h"
#include "tests/fuzz/ioctl_step.h"
#include "tests/fuzz/target.h"

namespace cairn::fuse {
namespace {

constexpr uint64_t kEntryInode = 77;
constexpr uint64_t kBarrierInode = 88;

// What the current step may cause.
struct Allowed {
  uint32_t uid = 0;
  uint64_t inode = 0;
  uint64_t lock_owner = 0;
  bool may_change = false;
  std::optional<std::string> request;  // Set if the step completes one.
};

v1::Caller CallerWithUid(uint32_t uid) {
  v1::Caller caller;
  caller.set_uid(uid);
  return caller;
}

// Uses reflection, so that it covers future methods too.
void CheckOrigin(const google::protobuf::Message& request, const Allowed& allowed) {
  const auto& fields = *request.GetReflection();
  const auto field = [&](const char* name) {
    return request.GetDescriptor()->FindFieldByName(name);
  };
  CAIRN_CHECK(fields.GetMessage(request, field("caller")).SerializeAsString() ==
              CallerWithUid(allowed.uid).SerializeAsString());
  CAIRN_CHECK(fields.GetUInt64(request, field("inode")) == allowed.inode);
  CAIRN_CHECK(fields.GetUnknownFields(request).empty());
  if (const auto* path = field("path")) CAIRN_CHECK(fields.GetString(request, path).empty());
  if (const auto* barriers = field("barriers")) {
    CAIRN_CHECK(fields.FieldSize(request, barriers) == 1);
    CAIRN_CHECK(fields.GetRepeatedUInt64(request, barriers, 0) == kBarrierInode);
  }
}

bool OnlyReads(const google::protobuf::Message& request) {
  const std::string& name = request.GetDescriptor()->name();
  if (name == "AdvanceMirrorRequest") return true;  // A mirror can run on a read-only mount.
  for (const char* prefix : {"Diff", "Get", "List", "Locate", "Read"}) {
    if (name.starts_with(prefix)) return true;
  }
  const auto* dry_run = request.GetDescriptor()->FindFieldByName("dry_run");
  return dry_run != nullptr && request.GetReflection()->GetBool(request, dry_run);
}

void CheckStaysInDirectory(const std::string& path) {
  CAIRN_CHECK(!path.starts_with('/') && path.find('\0') == std::string::npos);
  CAIRN_CHECK(("/" + path + "/").find("/../") == std::string::npos);
}

// Decodes as the real mount does, and checks the result instead of sending it.
class CheckingFileSystem final : public FakeFileSystem {
 public:
  Result<Entry> Lookup(const Identity& who, InodeId, std::string_view name) override {
    CAIRN_CHECK(who.uid == allowed.uid && name.size() <= sizeof(MountCall::name));
    RETURN_IF_ERROR(CheckName(name));
    return GetAttributes(InodeId(kEntryInode));
  }

  void CallFiles(const Identity& who, const CallOrigin& origin, uint32_t method,
                 std::string_view bytes,
                 const std::function<void(Result<std::string>)>& done) override {
    CAIRN_CHECK(std::exchange(allowed.request, std::nullopt) == bytes);
    const auto call = client::PrepareFileCall(static_cast<v1::Method>(method),
                                              CallerWithUid(who.uid), origin, bytes);
    if (!call) return done(Fail(call.error()));
    const auto& request = dynamic_cast<const google::protobuf::Message&>(*call->request);
    CAIRN_CHECK(v1::Method_Name(method).starts_with("FILES_"));
    CheckOrigin(request, allowed);
    CAIRN_CHECK(call->changes != OnlyReads(request));
    CAIRN_CHECK(allowed.may_change || !call->changes);
    done(Respond());
  }

  Result<std::string> Transact(const Identity& who, const TransactionOrigin& origin,
                               std::string_view bytes) override {
    CAIRN_CHECK(std::exchange(allowed.request, std::nullopt) == bytes);
    ASSIGN_OR_RETURN(v1::TransactRequest request,
                     client::PrepareTransaction(CallerWithUid(who.uid), origin, bytes));
    CheckOrigin(request, allowed);
    CAIRN_CHECK(!request.has_id() && request.pid() == kFakeThread);
    CAIRN_CHECK(request.owner() == allowed.lock_owner);
    CAIRN_CHECK(allowed.may_change || IsReadOnly(request));
    request.mutable_id()->set_session(1);
    RETURN_IF_ERROR(CheckTransaction(request));
    for (const v1::Condition& each : request.conditions()) CheckStaysInDirectory(each.path());
    for (const v1::Step& step : request.steps()) {
      CAIRN_CHECK(v1::Step::Kind_IsValid(step.kind()) && step.kind() != v1::Step::EXPIRE);
      CheckStaysInDirectory(step.path());
      CheckStaysInDirectory(step.source());
    }
    return Respond();
  }

  bool ResumeChanges() override {
    CAIRN_CHECK(allowed.uid == 0);
    return true;
  }

  Status StopQueueingChanges() override {
    CAIRN_CHECK(allowed.uid == 0);
    return OkStatus();
  }

  Allowed allowed;
  size_t response_size = 0;
  std::optional<std::string> response;

 private:
  // The period of the text does not divide the size of a part.
  std::string Respond() {
    std::string text = "0123456";
    while (text.size() < response_size) text += text;
    return response.emplace(text, 0, response_size);
  }
};

// An open directory, and a model of what the mount must remember about it.
struct ModelDirectory {
  InodeId inode;
  std::shared_ptr<DescriptorCalls> calls = std::make_shared<DescriptorCalls>();
  std::multiset<std::string> keys{};
  bool may_change = false;
  uint32_t method = 0;
  uint64_t announced_size = 0;
  std::string received{};
  std::string unfetched{};

  // Returns whether the part is valid. One that does not continue the request begins a new one.
  bool Receive(const MountCall& call) {
    const uint64_t rest = uint64_t{call.size} + call.left;
    if (call.method != method || received.size() + rest != announced_size) {
      received.clear();
      announced_size = rest;
    }
    const bool is_valid = call.size <= call.bytes.size() && announced_size <= kLongestCallBytes;
    if (is_valid) received.append(call.bytes.data(), call.size);
    method = is_valid && call.left > 0 ? call.method : 0;
    return is_valid;
  }
};

class IoctlPlayer {
 public:
  IoctlPlayer() {
    for (ModelDirectory& directory : directories_)
      directory.calls->set_covered({.barriers = {kBarrierInode}});
  }

  void Play(const IoctlStep& step, std::string_view name, std::string_view bytes) {
    const auto has = [&](IoctlStep::Flag flag) { return (step.flags & flag) != 0; };
    ModelDirectory& directory = directories_[has(IoctlStep::kOnSecondDirectory) ? 1 : 0];
    if (has(IoctlStep::kSetsKey)) {
      const bool is_key = bytes.size() == kChangesKeyBytes;
      CAIRN_CHECK(mount_.change_keys.Add(directory.inode, bytes).ok() == is_key);
      if (is_key) directory.keys.emplace(bytes);
      return;
    }
    MountCall call{.method = step.method, .size = step.extra_size, .left = step.left};
    if (has(IoctlStep::kFillsName)) std::memset(call.name.data(), 'n', call.name.size());
    name.copy(call.name.data(), call.name.size());
    call.size += static_cast<uint32_t>(bytes.copy(call.bytes.data(), call.bytes.size()));
    fuse_req request{mount_, has(IoctlStep::kAsRoot) ? 0 : geteuid() + 1,
                     has(IoctlStep::kOnFile) ? nullptr : directory.calls};
    files_.allowed = {.uid = request.uid};
    files_.response_size = step.reply_size;
    files_.response.reset();
    if (step.command == kCallRequest && request.directory && !has(IoctlStep::kIsTruncated)) {
      return PlayCall(request, directory, call);
    }
    SendIoctl(request, directory.inode, step.command,
              has(IoctlStep::kIsTruncated) ? bytes.substr(0, call.bytes.size()) : ViewOf(call));
    CAIRN_CHECK(request.replies == 1);
    if (request.error == 0 && step.command == kSyncScopeRequest) {
      CAIRN_CHECK(request.output.size() == sizeof(ScopeAnswer));
      return;
    }
    CAIRN_CHECK(request.output.empty());
    if (step.command == kBeginScopeRequest && has(IoctlStep::kIsTruncated) &&
        bytes.size() == sizeof(ScopeRequest)) {
      CAIRN_CHECK(request.error == 0);
      return;
    }
    CAIRN_CHECK(request.error == ExpectedError(step.command, request));
  }

 private:
  static std::string_view ViewOf(const MountCall& call) {
    return {reinterpret_cast<const char*>(&call), sizeof(call)};
  }

  static int ExpectedError(unsigned command, const fuse_req& request) {
    if (command == kResumeRequest || command == kDurableNamesRequest) {
      return request.uid == 0 ? 0 : EPERM;
    }
    if (command == kLockTokenRequest && !request.directory) return ENOLCK;
    if (command == kSyncScopeRequest) return EINVAL;
    return command == kWriteBackRequest ? 0 : ENOTTY;
  }

  static MountCall Exchange(fuse_req& request, InodeId inode, const MountCall& call) {
    SendIoctl(request, inode, kCallRequest, ViewOf(call));
    CAIRN_CHECK(request.replies == 1 && request.error == 0);
    MountCall reply;
    request.output.copy(reinterpret_cast<char*>(&reply), sizeof(reply));
    CAIRN_CHECK(reply.size <= reply.bytes.size());
    CAIRN_CHECK(request.output.size() == offsetof(MountCall, bytes) + reply.size);
    return reply;
  }

  static void CheckNextPart(ModelDirectory& directory, const MountCall& reply) {
    CAIRN_CHECK(directory.unfetched.substr(0, reply.bytes.size()) ==
                std::string_view(reply.bytes.data(), reply.size));
    directory.unfetched.erase(0, reply.size);
    CAIRN_CHECK(reply.left == directory.unfetched.size());
  }

  void PlayCall(fuse_req& request, ModelDirectory& directory, const MountCall& call) {
    if (call.method == 0) return CheckNextPart(directory, Exchange(request, directory.inode, call));
    const bool has_name = call.name[0] != '\0';
    const bool is_valid = directory.Receive(call);
    const bool is_complete = is_valid && call.left == 0;
    const bool has_key = is_complete && call.method == kAllowChangesMethod &&
                         !directory.keys.extract(directory.received).empty();
    directory.may_change |= has_key;
    files_.allowed.inode = has_name ? kEntryInode : directory.inode.value;
    files_.allowed.lock_owner = directory.calls->owner();
    files_.allowed.may_change = directory.may_change && !has_name;
    if (is_complete) files_.allowed.request = directory.received;

    const MountCall reply = Exchange(request, directory.inode, call);
    CAIRN_CHECK(directory.calls->may_change == directory.may_change);
    // Only a name can keep a complete request from reaching the file system.
    CAIRN_CHECK(!files_.allowed.request || has_name || call.method == kAllowChangesMethod ||
                call.method == kRedirectMethod);
    CAIRN_CHECK((reply.code == 0) == (is_complete ? has_key || files_.response : is_valid));
    directory.unfetched = files_.response.value_or("");
    if (reply.code == 0) return CheckNextPart(directory, reply);
    CAIRN_CHECK(reply.size > 0 && reply.left == 0);
  }

  CheckingFileSystem files_;
  MountContext mount_{.files = files_};
  std::array<ModelDirectory, 2> directories_{{{InodeId(5)}, {InodeId(6)}}};
};

}  // namespace

CAIRN_FUZZ_TARGET(mount_ioctl, std::string_view bytes) {
  IoctlPlayer player;
  while (bytes.size() >= sizeof(IoctlStep)) {
    IoctlStep step;
    bytes.remove_prefix(bytes.copy(reinterpret_cast<char*>(&step), sizeof(step)));
    const std::string_view rest = bytes.substr(0, bytes.find(kIoctlSeparator));
    const std::string_view name = rest.substr(0, step.name_size);
    player.Play(step, name, rest.substr(name.size()));
    bytes.remove_prefix(std::min(bytes.size(), rest.size() + std::strlen(kIoctlSeparator)));
  }
}

}  // namespace cairn::fuse
