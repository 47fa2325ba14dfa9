// A cluster with a tree of files, whose rows are written directly.
#pragma once

#include <sys/stat.h>

#include <string>

#include "metaserver/reports/health/health.h"
#include "metaserver/reports/search/file_search.h"
#include "namespace/rows/schema.h"
#include "rpc/locate.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {

class RisksFixture : public ClusterFixture {
 protected:
  static constexpr uint64_t kChunk = 1 << 20;

  InodeId AddEntry(InodeId parent, const std::string& name, v1::InodeRecord record) {
    const InodeId inode(++last_inode_);
    state_.Put(schema::InodeKey(inode), record);
    v1::DentryRecord entry;
    entry.set_inode(inode.value);
    entry.set_mode(record.attributes().mode());
    entry.set_name(name);
    state_.Put(schema::DentryKey(parent, name), entry);
    return inode;
  }
  InodeId AddDirectory(InodeId parent, const std::string& name, uint32_t pool = 0) {
    v1::InodeRecord record;
    record.mutable_attributes()->set_mode(S_IFDIR);
    record.mutable_layout_policy()->set_pool(pool);
    return AddEntry(parent, name, record);
  }
  // The first chunk lies in group 1, the second in group 2, and so on.
  v1::InodeRecord FileOf(uint64_t size) {
    v1::InodeRecord record;
    record.mutable_attributes()->set_mode(S_IFREG);
    record.mutable_attributes()->set_size(size);
    v1::Layout& layout = *record.mutable_file()->mutable_layout();
    layout.set_pool(1);
    layout.set_generation(Map()->FindPool(PoolId(1))->generation());
    layout.set_chunk_size(kChunk);
    const GroupRange groups = GroupsOf(*Map()->FindPool(PoolId(1)), layout.generation());
    while (LocateChunk(groups, layout.seed(), 0) != PgId(1)) layout.set_seed(layout.seed() + 1);
    const auto chunks = static_cast<uint32_t>((size + kChunk - 1) / kChunk);
    if (chunks > 0) record.mutable_file()->add_runs()->set_count(chunks);
    return record;
  }
  InodeId AddFile(InodeId parent, const std::string& name, uint64_t size) {
    return AddEntry(parent, name, FileOf(size));
  }

  ServersHealth Servers() { return LookAtServers(*Map(), *registry_); }
  v1::GetHealthResponse Diagnose() {
    v1::GetHealthResponse health;
    const auto map = Map();
    const ClusterShape shape = LookAtShape(*map, *registry_, clock_.WallNow());
    for (const auto& item : DiagnoseCluster(*map, Servers(), shape)) *health.add_items() = item;
    return health;
  }
  void Lose(std::initializer_list<uint32_t> servers) {
    for (const uint32_t server : servers) Kill(server);
    Pass(5s);
  }

  uint64_t last_inode_ = 100;
};

}  // namespace cairn
