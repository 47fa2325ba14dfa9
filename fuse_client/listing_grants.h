// Lets the kernel cache the names and attributes in one READDIRPLUS reply (decision 0066).
#pragma once

#include <cstdint>
#include <optional>

#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_link.h"

namespace cairn::fuse {

// Confined to the thread that serves the request. It must live until the reply is written.
class ListingGrants {
 public:
  ListingGrants(fuse_req_t request, InodeId directory);
  ~ListingGrants();
  ListingGrants(const ListingGrants&) = delete;
  ListingGrants& operator=(const ListingGrants&) = delete;

  // Returns what the reply says about the item. With node 0 the kernel caches nothing.
  fuse_entry_param Grant(const DirectoryItem& item);

 private:
  MountedFileSystem& files_;
  KernelLink& link_;
  const WriteScopes& scopes_;
  const InodeGenerations& generations_;
  const InodeId directory_;
  const uint32_t thread_ = KernelLink::CallingThread();
  const BootTime began_ = link_.names().Now();
  std::optional<uint64_t> first_grant_;
};

}  // namespace cairn::fuse
