#include "client/delegation/lost_changes.h"

#include <set>

#include "cairn/v1/command.pb.h"
#include "client/delegation/commands.h"
#include "namespace/rows/schema.h"

namespace cairn::client {

namespace {

constexpr size_t kMaxKnownPaths = 1u << 15;
constexpr int kMaxPathDepth = 256;  // Outdated names can form a loop.

void NoteLostCommit(const v1::CommitWriteRequest& commit,
                    std::map<InodeId, v1::CommitWriteRequest>& writes) {
  if (!commit.has_modify_time() && !commit.has_inline_data() && commit.runs().empty()) return;
  v1::CommitWriteRequest& last = writes[InodeId(commit.inode())];
  last.set_generation(commit.generation());
  last.set_end(commit.end());
  last.set_token(commit.token());
  if (commit.has_modify_time()) *last.mutable_modify_time() = commit.modify_time();
}

}  // namespace

void KnownPaths::Note(InodeId inode, InodeId parent, std::string_view name) {
  auto& [known_parent, known_name] = newer_[inode];
  known_parent = parent;
  known_name = name;
}

void KnownPaths::Trim() {
  if (newer_.size() >= kMaxKnownPaths) older_ = std::exchange(newer_, {});
}

std::string KnownPaths::PathOf(InodeId inode) const {
  std::string path;
  for (int depth = 0; inode != kRootInode && depth < kMaxPathDepth; ++depth) {
    const Names& names = newer_.contains(inode) ? newer_ : older_;
    const auto found = names.find(inode);
    if (found == names.end()) break;
    path.insert(0, "/" + found->second.second);
    inode = found->second.first;
  }
  if (inode != kRootInode) return fmt::format("<inode {}>{}", inode, path);
  return path.empty() ? "/" : path;
}

std::string KnownPaths::PathOf(InodeId parent, std::string_view name) const {
  return fmt::format("{}/{}", parent == kRootInode ? "" : PathOf(parent), name);
}

LostChanges DescribeLoss(const std::vector<v1::QueuedChange>& changes, const DelegatedRows& rows,
                         KnownPaths paths) {
  for (const auto& [key, value] : rows.all()) {
    v1::DentryRecord entry;
    const InodeId directory = OwnerOfRow(key);
    if (key.starts_with(schema::DentryPrefix(directory)) && entry.ParseFromString(value)) {
      paths.Note(InodeId(entry.inode()), directory, entry.name());
    }
  }
  std::set<InodeId> inodes;
  std::set<std::string> lost;
  std::map<InodeId, v1::CommitWriteRequest> writes;
  for (const v1::QueuedChange& change : changes) {
    v1::Command command;
    if (change.command().empty() || !command.ParseFromString(change.command())) continue;
    // The end of the session does what these would have done, and an access time may be lost.
    if (command.has_end_extend() || command.has_release_orphan() || OnlyUsesFile(command) ||
        command.commit_write().is_recoverable()) {
      continue;
    }
    NoteLostCommit(command.commit_write(), writes);
    const CommandTargets targets = TargetsOf(command);
    inodes.insert({InodeId(change.inode()), targets.inode});
    for (const v1::InodeUse& use : change.uses()) inodes.emplace(use.inode());
    for (const NamedEntry& entry : targets.entries) {
      if (command.new_inode() != 0) {
        paths.Note(InodeId(command.new_inode()), entry.directory, entry.name);
      }
      inodes.insert(entry.directory);
      lost.insert(paths.PathOf(entry.directory, entry.name));
    }
    if (targets.entries.empty()) lost.insert(paths.PathOf(targets.inode));
  }
  inodes.erase(InodeId());
  return {{inodes.begin(), inodes.end()}, {lost.begin(), lost.end()}, std::move(writes)};
}

}  // namespace cairn::client
