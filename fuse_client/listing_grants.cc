#include "fuse_client/listing_grants.h"

#include <algorithm>

namespace cairn::fuse {

ListingGrants::ListingGrants(fuse_req_t request, InodeId directory)
    : files_(FileSystemOf(request)),
      link_(KernelLinkOf(request)),
      scopes_(ScopesOf(request)),
      generations_(ContextOf(request).generations),
      directory_(directory) {
  link_.names().OnRequest(thread_);
}

ListingGrants::~ListingGrants() {
  if (first_grant_) link_.names().EndGrant(thread_, *first_grant_, /*granted=*/true);
}

fuse_entry_param ListingGrants::Grant(const DirectoryItem& item) {
  fuse_entry_param name_only{};
  name_only.attr = EntryParameters(item.attributes).attr;
  // Only a lookup can choose the node of a directory (decision 0055).
  if (S_ISDIR(item.attributes.st_mode)) return name_only;
  const InodeId inode(item.attributes.st_ino);
  const NodeId node = KernelLink::RequestNode();
  const auto ticket =
      link_.names().BeginListedGrant(thread_, {directory_, node, item.name}, inode, began_);
  if (!ticket) return name_only;
  if (!first_grant_) first_grant_ = ticket->number;

  // The item may have been fetched for an earlier reply, so the cache is asked again.
  const std::optional<Entry> entry = files_.FindLeasedEntry(directory_, item.name, inode);
  if (!entry || entry->is_incomplete || scopes_.has_retries()) {  // Jobs need those lookups.
    link_.names().Drop({ticket->number});
    return name_only;
  }
  link_.nodes().Vacate({node, item.name});
  fuse_entry_param parameters = EntryParameters(entry->attributes);
  parameters.generation = generations_.Of(inode);
  parameters.entry_timeout = Seconds(std::min(ticket->timeout, entry->valid));
  parameters.attr_timeout = parameters.entry_timeout;
  return parameters;
}

}  // namespace cairn::fuse
