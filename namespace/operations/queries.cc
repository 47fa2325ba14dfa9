#include "namespace/operations/queries.h"

#include <algorithm>
#include <string>
#include <utility>

#include "namespace/operations/file_cuts.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/runs.h"
#include "permissions/access.h"
#include "permissions/acl.h"
#include "permissions/xattr_rules.h"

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

Result<std::string> XattrValue(const ReadView& view, const v1::Attributes& attributes,
                               std::string_view name) {
  std::string value;
  if (name == kAccessAclName) {
    value = attributes.access_acl();
  } else if (name == kDefaultAclName) {
    value = attributes.default_acl();
  } else if (attributes.xattrs() > 0) {
    ASSIGN_OR_RETURN(auto row, LoadRow<v1::XattrRecord>(
                                   view, schema::XattrKey(InodeId(attributes.inode()), name)));
    if (row) return std::move(*row->mutable_value());
  }
  if (value.empty()) return Fail(ErrorCode::kNoData, "{} of inode {}", name, attributes.inode());
  return value;
}

}  // namespace

v1::EntryResponse EntryOf(v1::InodeRecord inode) {
  v1::EntryResponse response;
  response.mutable_attributes()->Swap(inode.mutable_attributes());
  if (!inode.has_file()) return response;
  response.set_directory(inode.parent());
  auto cuts = KnownCuts(inode);
  response.mutable_file()->Swap(inode.mutable_file());
  response.mutable_file()->mutable_cuts()->Swap(&cuts);
  return response;
}

v1::EntryResponse WithoutContents(v1::EntryResponse entry) {
  if (entry.file().inline_data().empty()) return entry;
  *entry.mutable_file()->mutable_sparse() = MapWithoutInlineData(entry.file()).sparse();
  // Clearing the field would keep its buffer, and a listing holds a thousand entries.
  std::string().swap(*entry.mutable_file()->mutable_inline_data());
  entry.mutable_file()->clear_layout();
  return entry;
}

Result<v1::ReadDirectoryResponse> ListDirectory(const ReadView& view,
                                                const v1::ReadDirectoryRequest& request,
                                                bool may_read) {
  const InodeId id(request.inode());
  ASSIGN_OR_RETURN(auto directory, FindInodeRow(view, id));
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

Result<v1::GetXattrResponse> ReadXattr(const ReadView& view, const v1::Attributes& attributes,
                                       const v1::GetXattrRequest& request) {
  RETURN_IF_ERROR(CheckXattr(attributes, request.caller(), request.name(), XattrUse::kRead));
  v1::GetXattrResponse response;
  ASSIGN_OR_RETURN(*response.mutable_value(), XattrValue(view, attributes, request.name()));
  return response;
}

Result<v1::ListXattrsResponse> ListXattrNames(const ReadView& view,
                                              const v1::Attributes& attributes,
                                              const v1::ListXattrsRequest& request) {
  v1::ListXattrsResponse response;
  if (!attributes.access_acl().empty()) response.add_names(std::string(kAccessAclName));
  if (!attributes.default_acl().empty()) response.add_names(std::string(kDefaultAclName));
  if (attributes.xattrs() == 0) return response;
  RETURN_IF_ERROR(VisitRows<v1::XattrRecord>(view, schema::XattrPrefix(InodeId(attributes.inode())),
                                             [&](auto, v1::XattrRecord row) {
                                               if (ListsXattr(request.caller(), row.name())) {
                                                 response.add_names(std::move(*row.mutable_name()));
                                               }
                                             }));
  return response;
}

}  // namespace cairn
