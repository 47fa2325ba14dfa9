#include "fuse_client/crashed_mount.h"

#include <fcntl.h>

#include <deque>
#include <memory>
#include <set>
#include <utility>

#include "fuse_client/directory_stream.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/open_handle.h"
#include "rpc/handover_fields.h"

namespace cairn::fuse {
namespace {

// References are not recorded. Any other node may be forgotten too early, but an alias must stay.
constexpr uint64_t kReferencesOfRecoveredAlias = uint64_t{1} << 62;

}  // namespace

v1::SavedNames ListKnownDirectories(const v1::CrashState& state, std::string_view mounted_path) {
  v1::SavedNames names;
  const auto add = [&names](uint64_t inode, uint64_t parent, std::string_view text) {
    v1::SavedNames::Name& name = *names.add_names();
    name.set_inode(inode);
    name.set_parent(parent);
    name.set_name(std::string(text));
  };
  const uint64_t root = state.connection().root();
  if (mounted_path.starts_with('/')) mounted_path.remove_prefix(1);
  if (root != kRootInode.value) add(root, kRootInode.value, mounted_path);
  absl::flat_hash_map<NodeId, uint64_t> inodes{{FUSE_ROOT_ID, root}};
  for (const v1::SavedDirectoryNodes::Node& node : state.nodes()) inodes[node.id()] = node.inode();
  for (const v1::SavedDirectoryNodes::Node& node : state.nodes()) {
    const auto parent = inodes.find(node.parent());
    add(node.inode(), parent == inodes.end() ? node.parent() : parent->second, node.name());
  }
  return names;
}

void RestoreCrashedMount(const CrashedMount& crashed, const std::vector<OpenFilePtr>& files,
                         MountContext& mount) {
  const v1::CrashState& state = crashed.state;
  auto file = files.begin();
  for (const v1::RecordedDescriptor& each : state.descriptors()) {
    const bool is_writable = (each.saved().flags() & O_ACCMODE) != O_RDONLY;
    const WriteScopes::Moment opened{0, 0, each.file().entry().attributes().is_incomplete()};
    mount.files.RecordOpen(each.handle(), *file, 0);
    mount.open_files.Restore(each.handle(), std::make_shared<Handle>(*file++, is_writable, opened));
  }
  std::set<uint64_t> owners;
  for (const v1::RecordedDirectory& each : state.directories()) {
    const auto stream = std::make_shared<DirectoryStream>(each.directory());
    stream->calls().is_broken = each.is_within_call();
    owners.insert(stream->calls().owner());
    mount.open_directories.Restore(each.directory().handle(), stream);
    RecordDirectory(mount, each.directory().handle());
  }
  for (const v1::SavedLocks::TransactionOwner& each : state.transaction_owners()) {
    if (!owners.contains(each.owner())) mount.files.EndTransactions(each.owner());
  }
  v1::SavedDirectoryNodes nodes;
  *nodes.mutable_nodes() = state.nodes();
  for (v1::SavedDirectoryNodes::Node& node : *nodes.mutable_nodes())
    node.set_references(node.id() == node.inode() ? 1 : kReferencesOfRecoveredAlias);
  mount.link->nodes().Restore(nodes);
  v1::SavedScopes scopes;
  *scopes.mutable_scopes() = state.scopes();
  scopes.set_writes(static_cast<uint64_t>(SaveTime(SystemClock().Now())));  // Beyond all recorded.
  mount.scopes.Restore(scopes);
  mount.generations.Restore(state.generations(), [&mount](uint64_t handle) {
    return mount.open_files.Find(handle) != nullptr;
  });
  mount.link->lock_fence().Restore(mount.files.locks().LostLocks(), state);
  mount.deletions.Restore(state.deletions());
  std::deque<InheritedRequest> requests(crashed.repeated.begin(), crashed.repeated.end());
  requests.push_front({state.connection().init_request()});
  mount.link->Replay(std::move(requests));
}

void RecordDirectory(MountContext& mount, uint64_t handle, uint64_t request) {
  const std::shared_ptr<DirectoryStream> stream = mount.open_directories.Find(handle);
  if (mount.records == nullptr || stream == nullptr) return;
  v1::RecordedDirectory record;
  record.set_request(request);
  record.mutable_directory()->set_handle(handle);
  stream->Record(record, *mount.records);
}

void EraseDirectoryRecord(MountContext& mount, uint64_t handle) {
  const std::shared_ptr<DirectoryStream> stream = mount.open_directories.Find(handle);
  if (mount.records != nullptr && stream != nullptr) stream->EraseRecord(handle, *mount.records);
}

}  // namespace cairn::fuse
