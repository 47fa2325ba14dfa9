#include "fuse_client/saved_mount.h"

#include <fcntl.h>

#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "fuse_client/crashed_mount.h"
#include "fuse_client/directory_stream.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/open_handle.h"

namespace cairn::fuse {

void DescribeConnection(const KernelLink& link, v1::SavedConnection& connection) {
  connection.set_init_request(link.init_request());
  connection.set_device(link.device());
  connection.set_root(link.root().value);
  connection.set_squashed_users(static_cast<uint32_t>(link.squash().whom));
  connection.set_squash_uid(link.squash().uid);
  connection.set_squash_gid(link.squash().gid);
}

Status SaveMount(MountContext& mount, v1::MountHandover& saved) {
  KernelLink& link = *mount.link;
  v1::SavedConnection& connection = *saved.mutable_connection();
  ASSIGN_OR_RETURN(std::vector<std::string> waiting,
                   link.calls().ListKept(saved.upgrade_request()));
  for (std::string& request : waiting) connection.add_waiting_requests(std::move(request));
  DescribeConnection(link, connection);

  std::vector<OpenFilePtr> files;
  for (const auto& [number, handle] : mount.open_files.ListOpen()) {
    files.push_back(handle->file);
    v1::SavedFileHandle& each = *saved.add_files();
    each.set_handle(number);
    each.set_writes_at_open(handle->opened.writes);
    each.set_power_losses_at_open(handle->opened.checked_power_losses);
    each.set_was_incomplete(handle->opened.is_incomplete);
    each.set_was_read(handle->was_read);
  }
  RETURN_IF_ERROR(mount.files.SaveForHandover(files, *saved.mutable_client()));
  for (const auto& [number, stream] : mount.open_directories.ListOpen()) {
    v1::SavedDirectoryHandle& each = *saved.add_directories();
    each.set_handle(number);
    stream->Save(each);
  }
  link.nodes().Save(*saved.mutable_nodes());
  mount.change_keys.Save(*saved.mutable_change_keys());
  mount.directory_keys.Save(*saved.mutable_directory_keys());
  mount.scopes.Save(*saved.mutable_scopes());
  mount.generations.Save(*saved.mutable_generations());
  mount.deletions.Save(*saved.mutable_deletions());
  return OkStatus();
}

Status RestoreMount(const v1::MountHandover& saved, const std::vector<OpenFilePtr>& files,
                    MountContext& mount) {
  if (std::cmp_not_equal(files.size(), saved.files_size())) {
    return {ErrorCode::kCorruption, "the saved handles do not match the saved files"};
  }
  auto file = files.begin();
  for (const v1::SavedFileHandle& each : saved.files()) {
    const bool is_writable =
        (saved.client().descriptors(static_cast<int>(file - files.begin())).flags() & O_ACCMODE) !=
        O_RDONLY;
    const WriteScopes::Moment opened{each.writes_at_open(), each.power_losses_at_open(),
                                     each.was_incomplete()};
    mount.files.RecordOpen(each.handle(), *file, 0);
    mount.open_files.Restore(
        each.handle(), std::make_shared<Handle>(*file++, is_writable, opened, each.was_read()));
  }
  for (const v1::SavedDirectoryHandle& each : saved.directories()) {
    mount.open_directories.Restore(each.handle(), std::make_shared<DirectoryStream>(each));
    RecordDirectory(mount, each.handle());
  }
  mount.link->nodes().Restore(saved.nodes());
  for (const v1::SavedKey& each : saved.change_keys()) {
    RETURN_IF_ERROR(mount.change_keys.Add(InodeId(each.directory()), each.key()));
  }
  for (const v1::SavedKey& each : saved.directory_keys()) {
    RETURN_IF_ERROR(mount.directory_keys.Add(InodeId(each.directory()), each.key()));
  }
  mount.scopes.Restore(saved.scopes());
  mount.generations.Restore(saved.generations(), [&mount](uint64_t handle) {
    return mount.open_files.Find(handle) != nullptr;
  });
  mount.deletions.Restore(saved.deletions());
  std::deque<InheritedRequest> requests{{saved.connection().init_request()}};
  for (const std::string& request : saved.connection().waiting_requests())
    requests.push_back({request});
  mount.link->Replay(std::move(requests));
  return OkStatus();
}

}  // namespace cairn::fuse
