#include "tests/simulation/delegation/mount.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "client/metadata/conversions.h"
#include "namespace/mount_rules.h"
#include "namespace/operations/queries.h"
#include "namespace/rows/rows.h"

namespace cairn::delegation_simulation {

namespace {

constexpr char kGone[] = "gone";

// The leader shows a removed directory for a while, with no links.
std::string Describe(const v1::Attributes& attributes) {
  return attributes.links() == 0 ? kGone : attributes.ShortDebugString();
}

std::string Describe(const Result<v1::ReadDirectoryResponse>& listing) {
  if (!listing) return kGone;
  std::string text;
  for (const v1::DirectoryEntry& entry : listing->entries()) {
    text += fmt::format("{}={} ", entry.name(), entry.inode());
  }
  return text;
}

Oracle::Reading AttributesOf(InodeId inode) {
  return [inode](const ReadView& view) -> std::string {
    const Result<v1::InodeRecord> record = LoadInode(view, inode);
    return record ? Describe(record->attributes()) : kGone;
  };
}

Oracle::Reading ChildOf(InodeId parent, const std::string& name) {
  return [parent, name](const ReadView& view) {
    const std::optional<v1::DentryRecord> entry = FindEntry(view, parent, name).value();
    return std::to_string(entry ? entry->inode() : 0);
  };
}

template <typename Request>
Request RequestFor(InodeId parent, const std::string& name) {
  Request request;
  request.set_parent(parent.value);
  request.set_name(name);
  return request;
}

}  // namespace

Mount::Mount(World& world, int id) : world_(world), id_(id) {
  if (world_.setup.user != 0 && id % 3 != 0) world_.network.SetUser(id, world_.setup.user);
  OpenSession();
}

// ---- What threads and locks do in a real mount ----

template <typename Response, typename Request>
void Mount::Ask(v1::Method method, const Request& request,
                const std::function<void(const Result<Response>&)>& done) {
  world_.network.Send(id_, method, request, [=, this](const Result<std::string>& reply) {
    const ErrorCode code = reply ? ErrorCode::kOk : reply.error().code();
    lost_ = lost_ || code == ErrorCode::kUnknownSession;
    if (lost_) return;
    if (code == ErrorCode::kUnavailable) {
      if (method == v1::METADATA_RENAME) cache_.DropEntries();  // The reply may lack the inode.
      return Ask(method, request, done);
    }
    if constexpr (requires { request.id(); }) unanswered_.erase(request.id().sequence());
    if (!reply) return done(Fail(reply.error()));
    Response response;
    CAIRN_CHECK(response.ParseFromString(*reply));
    done(response);
  });
}

void Mount::When(std::function<bool()> condition, Action action) {
  if (condition()) return action();
  waits_.emplace_back(std::move(condition), std::move(action));
}

void Mount::WhenCommitted(uint64_t change, Action action) {
  state_.Hurry(change);
  When([this, change] { return state_.committed() >= change; }, std::move(action));
}

v1::RequestId Mount::NextId() {
  unanswered_.insert(++last_sequence_);
  v1::RequestId id;
  id.set_session(state_.session().value);
  id.set_sequence(last_sequence_);
  id.set_lowest_unanswered(*unanswered_.begin());
  return id;
}

template <typename Request>
void Mount::SetCaller(Request& request) const {
  if (world_.setup.user == 0) return;
  request.mutable_caller()->set_uid(world_.setup.user);
  request.mutable_caller()->set_gid(world_.setup.user);
}

void Mount::Step(bool may_call) {
  if (lost_) ReplaceSession();
  if (state_.session() == SessionId()) return;
  for (auto& [condition, action] : std::exchange(waits_, {})) When(condition, action);
  const std::optional<BootTime> next = state_.NextBatchTime();
  // The sending thread is sometimes slow to wake up.
  if (next && *next <= world_.clock.Now() && world_.random.Chance(500)) SendBatch();
  if (may_call && !in_call_) BeginCall();
}

// ---- The session ----

void Mount::OpenSession() {
  opening_ = true;
  cache_.DropReadLeases();
  v1::OpenSessionRequest request;
  request.set_client_id(std::to_string(id_));
  request.set_leases(true);
  request.set_known_rules(kKnownRules);
  const auto opened = [this](const Result<v1::OpenSessionResponse>& reply) {
    opening_ = false;
    const SessionId session(reply.value().session());
    if (state_.session() != SessionId()) {
      lost_ = session != state_.session();
      return;
    }
    client::DelegationState::Callbacks callbacks;
    (void)state_.Reset(session, callbacks);
    Listen();
  };
  state_.Allow(false);
  When([this] { return state_.IsSettled(); },
       [=, this] { Ask<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, request, opened); });
}

void Mount::ReplaceSession() {
  world_.network.Kill(id_);
  waits_.clear();
  unanswered_.clear();
  answers_.clear();
  if (std::exchange(in_direct_change_, false)) state_.EndDirect();
  in_call_ = lost_ = false;
  cache_.DropAllLeases();
  client::DelegationState::Callbacks callbacks;
  (void)state_.Reset(SessionId(), callbacks);
  OpenSession();
}

void Mount::Listen() {
  v1::ListenRequest request;
  request.set_session(state_.session().value);
  request.set_wait_ms(cache_.IsRenewed() ? 1000 : 0);
  for (v1::RecallAnswer& answer : std::exchange(answers_, {})) *request.add_answers() = answer;
  const BootTime sent = world_.clock.Now();
  world_.network.Send(id_, v1::METADATA_LISTEN, request, [=, this](const auto& reply) {
    lost_ = lost_ || (!reply && reply.error().code() == ErrorCode::kUnknownSession);
    if (lost_) return;
    v1::ListenResponse news;
    if (reply && news.ParseFromString(*reply)) {
      OnNews(news, sent);
    } else {
      cache_.DropReadLeases();
      answers_.insert(answers_.end(), request.answers().begin(), request.answers().end());
    }
    Listen();
  });
}

void Mount::OnNews(const v1::ListenResponse& news, BootTime sent) {
  state_.Allow(news.may_delegate());
  for (const v1::Recall& recall : news.recalls()) {
    if (recall.delegation()) {
      state_.OnRecall(InodeId(recall.inode()));
    } else {
      cache_.Downgrade(InodeId(recall.inode()), recall.keep());
      answers_.emplace_back().set_number(recall.number());
    }
  }
  if (!news.reclaim()) {
    cache_.Renew(sent, news.term());
  } else if (!opening_) {
    OpenSession();
  }
}

void Mount::SendBatch() {
  std::optional<v1::CommitChangesRequest> request = state_.TakeBatch();
  if (!request) return;
  *request->mutable_id() = NextId();
  Ask<v1::CommitChangesResponse>(v1::METADATA_COMMIT_CHANGES, *request, [this](const auto& reply) {
    if (!reply) return world_.oracle.Violate("a batch is refused: " + reply.error().ToString());
    client::DelegationState::Callbacks callbacks;
    state_.OnBatchReply(*reply, callbacks);
  });
}

// ---- Calls ----

// The program mostly works on what it has seen last.
InodeId Mount::Pick(const std::vector<InodeId>& inodes) {
  const size_t recent = std::min<size_t>(inodes.size(), 4);
  if (world_.random.Chance(150)) return kRootInode;
  return inodes[inodes.size() - 1 - world_.random.Below(recent)];
}

std::string Mount::PickName() {
  return std::string(1, static_cast<char>('a' + world_.random.Below(4)));
}

void Mount::Remember(const v1::Attributes& attributes) {
  const InodeId inode(attributes.inode());
  if (inode == InodeId()) return;
  std::erase(inodes_, inode);
  inodes_.push_back(inode);
  if (!S_ISDIR(attributes.mode())) return;
  std::erase(directories_, inode);
  directories_.push_back(inode);
  state_.NoteDirectory(inode, kRootInode, "unknown");
}

void Mount::BeginCall() {
  in_call_ = true;
  call_began_ = world_.clock.Now();
  // A program of the gRPC service may come by an inode's number in any way.
  if (world_.random.Chance(100)) Remember(world_.oracle.PickCommitted(world_.random.Next()));
  const uint64_t kind = world_.random.Below(100);
  if (kind < 55) return BeginChange();
  if (kind < 72) return GetAttributes(Pick(inodes_));
  if (kind < 92) {
    const InodeId parent = Pick(directories_);
    return Lookup(parent, PickName());
  }
  if (kind < 98) return List(Pick(directories_));
  Fsync();
}

void Mount::Fsync() {
  if (state_.halted()) return Refuse();
  WhenCommitted(state_.newest_change(), [this] {
    world_.oracle.OnFsync(state_.session());
    in_call_ = false;
  });
}

// After a few errors the user notices, and resumes the mount.
void Mount::Refuse() {
  world_.oracle.OnRefusal(state_.session());
  in_call_ = false;
  if (!world_.random.Chance(200)) return;
  state_.Resume();
  world_.oracle.OnResume(state_.session());
}

void Mount::BeginChange() {
  const InodeId parent = Pick(directories_);
  const std::string name = PickName();
  const uint64_t kind = world_.random.Below(100);
  if (kind < 25) {
    auto request = RequestFor<v1::MakeNodeRequest>(parent, name);
    request.set_mode(S_IFREG | 0644);
    Change<v1::EntryResponse>(v1::METADATA_MAKE_NODE, request);
  } else if (kind < 37) {
    auto request = RequestFor<v1::MakeDirectoryRequest>(parent, name);
    request.set_mode(0755);
    Change<v1::EntryResponse>(v1::METADATA_MAKE_DIRECTORY, request);
  } else if (kind < 49) {
    Change<v1::RemovedResponse>(v1::METADATA_UNLINK, RequestFor<v1::UnlinkRequest>(parent, name));
  } else if (kind < 57) {
    Change<v1::RemovedResponse>(v1::METADATA_REMOVE_DIRECTORY,
                                RequestFor<v1::RemoveDirectoryRequest>(parent, name));
  } else if (kind < 72) {
    auto request = RequestFor<v1::RenameRequest>(parent, name);
    request.set_new_parent(Pick(directories_).value);
    request.set_new_name(PickName());
    request.set_flags(world_.random.Chance(200) ? RENAME_EXCHANGE : 0);
    Change<v1::RemovedResponse>(v1::METADATA_RENAME, request);
  } else if (kind < 77) {
    v1::LinkRequest request;
    request.set_inode(Pick(inodes_).value);
    request.set_new_parent(parent.value);
    request.set_new_name(name);
    Change<v1::EntryResponse>(v1::METADATA_LINK, request);
  } else {
    v1::SetAttributesRequest request;
    request.set_inode(Pick(inodes_).value);
    // The oracle does not know which reads an ordinary user is refused.
    const uint32_t kept = world_.setup.user == 0 ? 0 : S_IRWXU;
    request.set_mode(static_cast<uint32_t>(world_.random.Below(01000)) | kept);
    Change<v1::EntryResponse>(v1::METADATA_SET_ATTRIBUTES, request);
  }
}

template <typename Response>
void Mount::Learn(uint64_t ticket, v1::Method method, const Response& response) {
  cache_.LearnOwnChange(ticket, method, response);
  if constexpr (requires { response.attributes(); }) Remember(response.attributes());
}

template <typename Response, typename Request>
void Mount::Change(v1::Method method, Request request, int grants) {
  if (state_.halted()) return Refuse();
  if (!state_.MayChange()) {
    return When([this] { return state_.MayChange(); },
                [=, this] { Change<Response>(method, request, grants); });
  }
  SetCaller(request);
  const uint64_t ticket = cache_.Ticket();
  v1::Command command;
  PutInto(command, request);
  *command.mutable_time() = client::ToTime(world_.clock.WallNow());
  std::optional<v1::DelegationRequest> wanted;
  if (const auto reply = cache_.IsRenewed() ? state_.Run(command, wanted) : std::nullopt) {
    world_.oracle.OnLocalChange(state_.session(), command, reply->status.code());
    Learn(ticket, method, reply->entry);
    Learn(ticket, method, reply->removed);
    in_call_ = false;
    return;
  }
  if (wanted && grants < 4) {
    state_.Acquire(*wanted);
    return Change<Response>(method, request, grants + 1);
  }
  in_direct_change_ = true;
  WhenCommitted(state_.BeginDirect(command), [=, this]() mutable {
    *request.mutable_id() = NextId();
    Ask<Response>(method, request, [=, this](const Result<Response>& reply) {
      state_.EndDirect();
      in_direct_change_ = false;
      // The reply to a retry may fail although the change was made.
      reply ? Learn(ticket, method, *reply) : cache_.DropEntries();
      in_call_ = false;
    });
  });
}

void Mount::GetAttributes(InodeId inode) {
  const size_t began = world_.oracle.Now();
  const uint64_t ticket = cache_.Ticket();
  const auto finish = [=, this](const Result<v1::EntryResponse>& entry) {
    world_.oracle.OnRead(state_.session(), began, AttributesOf(inode),
                         entry ? Describe(entry->attributes()) : kGone);
    if (entry) cache_.Learn(ticket, *entry);
    in_call_ = false;
  };
  if (const std::optional<v1::Attributes> cached = cache_.FindAttributes(inode)) {
    world_.oracle.OnRead(state_.session(), began, AttributesOf(inode), Describe(*cached));
    in_call_ = false;
    return;
  }
  v1::GetAttributesRequest request;
  request.set_inode(inode.value);
  request.set_session(state_.session().value);
  if (const auto local = cache_.IsRenewed() ? state_.local().Answer(request) : std::nullopt) {
    return finish(*local);
  }
  WhenCommitted(state_.LastChangeOf(inode), [=, this] {
    Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request, finish);
  });
}

void Mount::Lookup(InodeId parent, const std::string& name) {
  const size_t began = world_.oracle.Now();
  const auto known = cache_.IsRenewed() ? state_.local().FindName(parent, name) : std::nullopt;
  if (!known) {
    return WhenCommitted(state_.LastChangeOf(parent),
                         [=, this] { AskForName(parent, name, began, /*again=*/false); });
  }
  world_.oracle.OnRead(state_.session(), began, ChildOf(parent, name),
                       std::to_string(known->child.value));
  in_call_ = known->child != InodeId();
  if (in_call_) GetAttributes(known->child);
}

void Mount::AskForName(InodeId parent, const std::string& name, size_t began, bool again) {
  auto request = RequestFor<v1::LookupRequest>(parent, name);
  request.set_session(state_.session().value);
  request.set_may_be_absent(true);
  SetCaller(request);
  const uint64_t mark = state_.committed();
  const uint64_t ticket = cache_.Ticket();
  Ask<v1::EntryResponse>(v1::METADATA_LOOKUP, request, [=, this](const auto& entry) {
    const InodeId child(entry ? entry->attributes().inode() : 0);
    if (!again && state_.LastChangeOf(child) > mark) {
      return WhenCommitted(state_.newest(), [=, this] { AskForName(parent, name, began, true); });
    }
    in_call_ = false;
    world_.oracle.OnRead(state_.session(), began, ChildOf(parent, name),
                         std::to_string(child.value));
    if (child == InodeId()) return;
    world_.oracle.OnRead(state_.session(), began, AttributesOf(child),
                         Describe(entry->attributes()));
    cache_.Learn(ticket, *entry);
    Remember(entry->attributes());
  });
}

void Mount::List(InodeId directory) {
  const size_t began = world_.oracle.Now();
  v1::ReadDirectoryRequest request;
  request.set_inode(directory.value);
  request.set_session(state_.session().value);
  SetCaller(request);
  const auto finish = [=, this](const Result<v1::ReadDirectoryResponse>& listing) {
    const auto reading = [request](const ReadView& view) {
      return Describe(ListDirectory(view, request, /*may_read=*/true));
    };
    world_.oracle.OnRead(state_.session(), began, reading, Describe(listing));
    in_call_ = false;
  };
  if (const auto local = cache_.IsRenewed() ? state_.local().Answer(request) : std::nullopt) {
    return finish(*local);
  }
  WhenCommitted(state_.LastChangeOf(directory), [=, this] {
    Ask<v1::ReadDirectoryResponse>(v1::METADATA_READ_DIRECTORY, request, finish);
  });
}

}  // namespace cairn::delegation_simulation
