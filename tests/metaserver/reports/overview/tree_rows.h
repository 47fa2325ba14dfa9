// The rows of a small tree, written directly.
#pragma once

#include <sys/stat.h>

#include <memory>
#include <string>

#include "cairn/v1/records.pb.h"
#include "metaserver/store/kv_store.h"
#include "namespace/rows/schema.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn::testing {

class TreeRows {
 public:
  TreeRows() { PutInode(kRootInode, kRootInode, S_IFDIR, 0, 2); }

  InodeId Add(InodeId parent, const std::string& name, uint32_t type, uint64_t size = 0,
              uint32_t links = 1) {
    const InodeId inode(++last_);
    PutInode(inode, parent, type, size, links);
    Link(parent, name, inode, type);
    return inode;
  }
  void Link(InodeId parent, const std::string& name, InodeId inode, uint32_t type = S_IFREG) {
    v1::DentryRecord entry;
    entry.set_inode(inode.value);
    entry.set_mode(type);
    entry.set_name(name);
    CAIRN_CHECK(
        store_->Write({{schema::DentryKey(parent, name), entry.SerializeAsString()}}, false).ok());
  }
  std::unique_ptr<ReadView> View() const { return store_->View(); }

 private:
  void PutInode(InodeId inode, InodeId parent, uint32_t type, uint64_t size, uint32_t links) {
    v1::InodeRecord record;
    record.set_parent(parent.value);
    record.mutable_attributes()->set_inode(inode.value);
    record.mutable_attributes()->set_mode(type);
    record.mutable_attributes()->set_size(size);
    record.mutable_attributes()->set_links(links);
    CAIRN_CHECK(store_->Write({{schema::InodeKey(inode), record.SerializeAsString()}}, false).ok());
  }

  const std::unique_ptr<KvStore> store_ = MakeMemoryStore();
  uint64_t last_ = 100;
};

}  // namespace cairn::testing
