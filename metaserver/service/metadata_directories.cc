#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "metaserver/service/metadata_service.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"

namespace cairn {

namespace {

constexpr uint32_t kMaxEntries = 1000;
constexpr size_t kMaxAnswerBytes = 1u << 20;  // then the answer ends at the next new hash

// Collects entries until the limit. Entries of equal hash have the same cookie and cannot be told
// apart by it, so they travel together.
class EntryCollector {
 public:
  EntryCollector(const ReadView& view, const v1::ReadDirectoryRequest& request)
      : view_(view),
        limit_(request.limit() == 0 ? kMaxEntries : std::min(request.limit(), kMaxEntries)),
        with_attributes_(request.attributes()) {}

  bool Visit(std::string_view key, std::string_view value) {
    const uint64_t cookie = schema::DentryCookie(key);
    const bool full =
        static_cast<uint32_t>(response_.entries_size()) >= limit_ || bytes_ >= kMaxAnswerBytes;
    if (full && response_.entries().rbegin()->cookie() != cookie) {
      more_ = true;
      return false;
    }
    status_ = Add(cookie, key, value);
    return status_.ok();
  }

  Result<v1::ReadDirectoryResponse> Finish(uint64_t parent) {
    RETURN_IF_ERROR(status_);
    response_.set_end(!more_);
    response_.set_parent(parent);
    return std::move(response_);
  }

 private:
  Status Add(uint64_t cookie, std::string_view key, std::string_view value) {
    v1::DentryRecord row;
    RETURN_IF_ERROR(ParseRow(key, value, row));
    v1::DirectoryEntry& entry = *response_.add_entries();
    entry.set_inode(row.inode());
    entry.set_mode(row.mode());
    entry.set_cookie(cookie);
    entry.set_name(std::move(*row.mutable_name()));
    if (with_attributes_) {
      ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadInode(view_, InodeId(row.inode())));
      *entry.mutable_entry() = WithoutContents(EntryOf(std::move(inode)));
    }
    bytes_ += entry.ByteSizeLong();
    return OkStatus();
  }

  const ReadView& view_;
  const uint32_t limit_;
  const bool with_attributes_;
  v1::ReadDirectoryResponse response_;
  size_t bytes_ = 0;
  bool more_ = false;
  Status status_;
};

Result<v1::ReadDirectoryResponse> List(const ReadView& view,
                                       const v1::ReadDirectoryRequest& request, bool may_read) {
  const InodeId id(request.inode());
  ASSIGN_OR_RETURN(auto directory, LoadRow<v1::InodeRecord>(view, schema::InodeKey(id)));
  EntryCollector collector(view, request);
  if (!directory) return collector.Finish(0);  // removed while open: empty
  if (!IsDirectory(*directory)) return Fail(ErrorCode::kNotDirectory, "inode {}", id);
  if (!may_read) {
    RETURN_IF_ERROR(CheckAccess(directory->attributes(), request.caller(), kMayRead));
  }
  const std::string prefix = schema::DentryPrefix(id);
  const std::string from =
      request.cookie() == 0 ? prefix : schema::DentryFrom(id, request.cookie() + 1);
  RETURN_IF_ERROR(view.Scan(prefix, from, [&](std::string_view key, std::string_view value) {
    return collector.Visit(key, value);
  }));
  ASSIGN_OR_RETURN(v1::ReadDirectoryResponse response, collector.Finish(directory->parent()));
  response.mutable_directory()->mutable_attributes()->Swap(directory->mutable_attributes());
  return response;
}

}  // namespace

// Leases come before the view that answers, so the entries are looked up twice: who they are, and
// then as they are.
Result<v1::ReadDirectoryResponse> MetadataService::ListLeased(
    SessionId session, const v1::ReadDirectoryRequest& request, bool may_read) {
  if (session.value == 0) return List(*state_.View(), request, may_read);
  const v1::LeaseMode lease = leases_.Grant(session, InodeId(request.inode()));
  std::map<uint64_t, v1::LeaseMode> leases;
  if (request.attributes()) {
    v1::ReadDirectoryRequest names = request;
    names.set_attributes(false);
    ASSIGN_OR_RETURN(const auto listed, List(*state_.View(), names, may_read));
    for (const v1::DirectoryEntry& entry : listed.entries()) {
      leases[entry.inode()] = leases_.Grant(session, InodeId(entry.inode()));
    }
  }
  const std::unique_ptr<ReadView> view = state_.View();
  ASSIGN_OR_RETURN(v1::ReadDirectoryResponse response, List(*view, request, may_read));
  std::set<uint64_t> there;
  for (v1::DirectoryEntry& entry : *response.mutable_entries()) {
    const auto found = leases.find(entry.inode());
    if (found == leases.end()) continue;
    entry.mutable_entry()->set_lease(found->second);
    there.insert(entry.inode());
  }
  for (const auto& [inode, unused] : leases) {
    if (!there.contains(inode)) ForgetIfGone(InodeId(inode));  // it was removed in between
  }
  if (!response.directory().has_attributes()) ForgetIfGone(InodeId(request.inode()));
  response.mutable_directory()->set_lease(lease);
  return response;
}

void MetadataService::ReadDirectory(
    Call<v1::ReadDirectoryRequest, v1::ReadDirectoryResponse> call) {
  v1::ReadDirectoryRequest request = call.request();
  if (Status status = CheckVouches(call.peer(), request.caller()); !status.ok()) {
    return call.Fail(status);
  }
  if (request.cookie() >> 63 != 0) {
    return call.Fail(Status(ErrorCode::kInvalidArgument, "a cookie of more than 63 bits"));
  }
  const bool may_read = request.by_open_handle() && IsTrusted(call.peer());
  if (request.attributes() && !IsTrusted(call.peer())) {  // stat(2) would not tell them
    const auto directory = LoadInode(*state_.View(), InodeId(request.inode()));
    const bool may_search =
        directory &&
        cairn::CheckAccess(directory->attributes(), request.caller(), kMayExecute).ok();
    request.set_attributes(may_search);
  }
  const SessionId session = AskerOf(call.peer(), SessionId(request.session()));
  Result<v1::ReadDirectoryResponse> listed = ListLeased(session, request, may_read);
  if (!listed || !request.attributes()) return call.Finish(listed);

  // What others write is asked for all at once; the last answer replies.
  const auto response = std::make_shared<v1::ReadDirectoryResponse>(*std::move(listed));
  const std::shared_ptr<void> reply(nullptr, [call, response](void*) { call.Reply(*response); });
  for (v1::DirectoryEntry& entry : *response->mutable_entries()) {
    const InodeId inode(entry.inode());
    if (!leases_.AnotherWrites(session, inode)) continue;
    entry.mutable_entry()->set_lease(v1::LEASE_NONE);
    leases_.AskWriter(session, inode, false, [this, inode, reply, &entry](const auto& written) {
      ShowWritten(inode, written, *entry.mutable_entry());
      *entry.mutable_entry() = WithoutContents(entry.entry());
    });
  }
}

}  // namespace cairn
