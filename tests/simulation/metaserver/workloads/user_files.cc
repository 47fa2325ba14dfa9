// The operations of a user that go through a mount.
#include <fcntl.h>

#include <algorithm>

#include "namespace/operations/sparse_chunks.h"
#include "tests/simulation/metaserver/workloads/user.h"

namespace cairn::testing {
namespace {

constexpr uint64_t kChunksPerFile = 2;
constexpr uint64_t kBlocksPerChunk = 2;

uint32_t ChunkOf(uint64_t offset) {
  return static_cast<uint32_t>(offset / kModelChunkSize);
}

uint32_t BlocksInChunkAfterWrite(Blocks blocks, uint64_t offset) {
  blocks[offset] = 0;
  return static_cast<uint32_t>(std::ranges::count_if(
      blocks, [&](const auto& block) { return ChunkOf(block.first) == ChunkOf(offset); }));
}

// Changes the file under each of its names.
FileTree Changed(FileTree tree, uint64_t inode, const std::function<void(FileCopy&)>& change) {
  for (auto& [path, file] : tree) {
    if (file.inode == inode) change(file);
  }
  return tree;
}

v1::TokenClaims ClaimsIn(const std::string& bytes) {
  v1::ChunkToken token;
  v1::TokenClaims claims;
  CAIRN_CHECK(token.ParseFromString(bytes) && claims.ParseFromString(token.claims()));
  return claims;
}

}  // namespace

std::string User::Create() {
  const std::string path = NewPath();
  auto request = ForName<v1::CreateRequest>(path);
  request.set_mode(0644);
  request.set_flags(O_RDONLY | O_EXCL);
  const Status status = Send(v1::METADATA_CREATE, request);
  return Conclude("creates", status, With(tree_, path, {{"", {}}})) ? path : "";
}

void User::MakeDirectory() {
  const std::string path = NewPath();
  auto request = ForName<v1::MakeDirectoryRequest>(path);
  request.set_mode(0755);
  Conclude("directories", Send(v1::METADATA_MAKE_DIRECTORY, request),
           With(tree_, path, {{"", {.is_directory = true}}}));
}

void User::Link() {
  const std::string from = Pick(tree_, Kind::kFile);
  const std::string to = NewPath();
  v1::LinkRequest request;
  request.set_inode(InodeOf(from));
  request.set_new_parent(ParentOf(to));
  request.set_new_name(NameOf(to));
  Conclude("hard links", Send(v1::METADATA_LINK, request), With(tree_, to, Subtree(tree_, from)));
}

void User::Rename() {
  const std::string from = Pick(tree_, Kind::kEntry);
  const bool replaces = !tree_[from].is_directory && random_.Chance(300);
  const std::string to = replaces ? Pick(tree_, Kind::kFile) : NewPath();
  if (to.starts_with(from + "/") || (replaces && InodeOf(to) == InodeOf(from))) return;
  auto request = ForName<v1::RenameRequest>(from);
  request.set_new_parent(ParentOf(to));
  request.set_new_name(NameOf(to));
  Conclude("renames", Send<v1::RemovedResponse>(v1::METADATA_RENAME, request),
           With(Without(tree_, from), to, Subtree(tree_, from)));
}

bool User::RemoveName(const std::string& path) {
  const Status status =
      tree_[path].is_directory
          ? Send<v1::RemovedResponse>(v1::METADATA_REMOVE_DIRECTORY,
                                      ForName<v1::RemoveDirectoryRequest>(path))
          : Send<v1::RemovedResponse>(v1::METADATA_UNLINK, ForName<v1::UnlinkRequest>(path));
  return Conclude("removals", status, Without(tree_, path));
}

void User::RemoveTree() {
  const std::string path = Pick(tree_, Kind::kEntry);
  if (path.empty()) return;
  const WallTime now = world_.WallNow();
  Removal removal{ParentOf(path), NameOf(path), Subtree(tree_, path),
                  world_.Now() + (retention_ - 1ms),
                  static_cast<uint64_t>(now.seconds) * 1000 + now.nanoseconds / 1'000'000};
  for (auto entry = removal.tree.rbegin(); entry != removal.tree.rend(); ++entry) {
    if (!RemoveName(path + entry->first)) return;
  }
  trash_.push_back(std::move(removal));
}

uint64_t User::AnyOffset() {
  const uint64_t chunk = random_.Below(kChunksPerFile);
  return chunk * kModelChunkSize + random_.Below(kBlocksPerChunk) * kBlockSize;
}

bool User::Truncate(const std::string& path, uint64_t size) {
  v1::SetAttributesRequest request;
  request.set_inode(InodeOf(path));
  request.set_size(size);
  const FileTree expected = Changed(tree_, request.inode(), [&](FileCopy& file) {
    file.size = size;
    file.blocks.erase(file.blocks.lower_bound(size), file.blocks.end());
  });
  return Conclude("truncations", Send(v1::METADATA_SET_ATTRIBUTES, request), expected);
}

Result<v1::EntryResponse> User::Open(uint64_t inode) {
  v1::OpenRequest request;
  *request.mutable_id() = client_.NextId();
  *request.mutable_caller() = caller_;
  request.set_inode(inode);
  request.set_flags(O_RDWR);
  auto entry = world_.Call<v1::EntryResponse>(v1::METADATA_OPEN, request);
  if (!entry) client_.Open();
  return entry;
}

void User::Close(uint64_t inode) {
  v1::CloseRequest request;
  request.set_session(client_.session());
  request.add_inodes(inode);
  if (!world_.Call<v1::CloseResponse>(v1::METADATA_CLOSE, request)) client_.Open();
}

Result<v1::Allowance> User::TakeAllowance(const std::string& path, uint64_t offset) {
  const FileCopy& file = tree_[path];
  ASSIGN_OR_RETURN(const auto record, LoadInode(*world_.View(), InodeId(file.inode)));
  const uint64_t before = CountedBlocks(record.file(), ChunkOf(offset), file.size);
  const uint64_t after = BlocksInChunkAfterWrite(file.blocks, offset);
  if (after <= before) return v1::Allowance();
  v1::TakeAllowancesRequest request;
  request.set_session(client_.session());
  request.set_inode(file.inode);
  request.add_allowances()->set_quota(world_.InodeAt("home"));
  request.mutable_allowances(0)->mutable_granted()->set_bytes((after - before) * kBlockSize);
  ASSIGN_OR_RETURN(const auto reply,
                   world_.Call<v1::AllowancesResponse>(v1::METADATA_TAKE_ALLOWANCES, request));
  if (reply.allowances().empty()) return Fail(ErrorCode::kInternal, "the quota does not apply");
  world_.Count("allowances");
  quota_.unspent_bytes[request.session()] = reply.allowances(0).granted().bytes();
  CheckQuotas();
  return reply.allowances(0);
}

Status User::WriteBlock(const std::string& path, uint64_t offset, uint32_t value) {
  const uint64_t session = client_.session();
  v1::ExtendRequest extend;
  extend.set_inode(InodeOf(path));
  extend.mutable_chunks()->set_first(ChunkOf(offset));
  extend.mutable_chunks()->set_count(1);
  v1::EntryResponse entry;
  ModelChunkserver& server = world_.chunkserver();
  do {
    world_.SleepUntil([&] { return server.HasLease(); });
    ASSIGN_OR_RETURN(entry, Open(extend.inode()));
    *extend.mutable_id() = client_.NextId();
    extend.set_token(entry.token());
    ASSIGN_OR_RETURN(entry, client_.Call(v1::METADATA_EXTEND, extend));
    if (entry.token().empty()) entry.set_token(extend.token());
    if (!world_.Lives(session) || !world_.IsSound()) return {ErrorCode::kUnknownSession, "fenced"};
  } while (!server.HasLease() ||
           !server.disks.Write(ClaimsIn(entry.token()), entry.file(), offset, value));

  quota_.unspent_bytes.erase(session);
  v1::CommitWriteRequest commit;
  *commit.mutable_id() = client_.NextId();
  commit.set_inode(extend.inode());
  commit.set_end(offset + kBlockSize);
  *commit.add_runs() = extend.chunks();
  commit.add_present()->set_index(ChunkOf(offset));
  commit.mutable_present(0)->set_blocks(BlocksInChunkAfterWrite(tree_[path].blocks, offset));
  commit.set_generation(entry.file().generation());
  commit.mutable_modify_time()->set_seconds(value);
  commit.set_last(true);
  return internal::StatusOf(client_.Call(v1::METADATA_COMMIT_WRITE, commit));
}

void User::Write(const std::string& path) {
  const uint64_t inode = InodeOf(path);
  const uint64_t offset = AnyOffset();
  const uint32_t value = ++serial_;
  v1::ReturnAllowancesRequest unused;
  unused.set_session(client_.session());
  const Result<v1::Allowance> allowance = TakeAllowance(path, offset);
  const Status status = allowance ? WriteBlock(path, offset, value) : allowance.error();
  if (allowance && allowance->quota() != 0) {
    unused.add_allowances()->set_quota(allowance->quota());
    *unused.mutable_allowances(0)->mutable_released() = allowance->granted();
    (void)world_.Call<v1::AllowancesResponse>(v1::METADATA_RETURN_ALLOWANCES, unused).has_value();
  }
  Close(inode);
  Conclude("block writes", status, Changed(tree_, inode, [&](FileCopy& file) {
             file.size = std::max(file.size, offset + kBlockSize);
             file.blocks[offset] = value;
           }));
  // An uncommitted block in a hole may appear with a later write to its chunk.
  while (status.code() == ErrorCode::kUnknownSession && world_.IsSound() && !Truncate(path, 0))
    continue;
}

void User::CloneFile() {
  const std::string from = Pick(tree_, Kind::kFile);
  const std::string to = tree_[from].blocks.empty() ? "" : Create();
  if (to.empty()) return;
  v1::CloneFileRequest request;
  request.set_inode(InodeOf(to));
  request.set_source(InodeOf(from));
  request.set_length(tree_[from].size);
  const auto clone = [&]() -> Result<v1::EntryResponse> {
    ASSIGN_OR_RETURN(const auto source, Open(request.source()));
    ASSIGN_OR_RETURN(const auto target, Open(request.inode()));
    request.set_source_token(source.token());
    request.set_token(target.token());
    *request.mutable_id() = client_.NextId();
    return world_.Call<v1::EntryResponse>(v1::METADATA_CLONE_FILE, request);
  };
  Status status = internal::StatusOf(clone());
  // The leader may decline, and a mount would then copy the data.
  if (status.code() == ErrorCode::kNotSupported) status = {ErrorCode::kCancelled, "declined"};
  Conclude("file clones", status, With(tree_, to, Cloned(Subtree(tree_, from))));
  Close(request.source());
  Close(request.inode());
}

}  // namespace cairn::testing
