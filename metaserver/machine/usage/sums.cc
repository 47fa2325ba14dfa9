#include "metaserver/machine/usage/sums.h"

#include <sys/stat.h>

#include <utility>
#include <vector>

namespace cairn {
namespace {

// Most changes of a directory are those of its time and its links.
bool CountsAlike(InodeSummary a, const InodeSummary& b) {
  if (a.links > 0 && b.links > 0) a.links = b.links;
  return a == b;
}

}  // namespace

Amount Amount::From(const v1::Sums& sums) {
  return {sums.bytes(), sums.allocated_bytes(), sums.files(), sums.directories(),
          sums.incomplete_files()};
}

v1::Sums Amount::ToSums() const {
  v1::Sums sums;
  sums.set_bytes(bytes);
  sums.set_allocated_bytes(allocated_bytes);
  sums.set_files(files);
  sums.set_directories(directories);
  sums.set_incomplete_files(incomplete_files);
  return sums;
}

Amount& Amount::operator+=(const Amount& other) {
  bytes += other.bytes;
  allocated_bytes += other.allocated_bytes;
  files += other.files;
  directories += other.directories;
  incomplete_files += other.incomplete_files;
  return *this;
}

void Amounts::Add(InodeId inode, const InodeSummary& summary, bool subtracts) {
  if (summary.is_released) return;
  const bool is_directory = S_ISDIR(summary.mode);
  Amount amount{.bytes = S_ISREG(summary.mode) ? summary.size_bytes : 0,
                .allocated_bytes = summary.allocated_bytes,
                .files = is_directory ? 0u : 1u,
                .directories = is_directory ? 1u : 0u,
                .incomplete_files = summary.is_incomplete ? 1u : 0u};
  if (subtracts) amount = -amount;
  owners[schema::UserOwner(summary.uid)] += amount;
  owners[schema::GroupOwner(summary.gid)] += amount;
  const InodeId place = is_directory ? inode : summary.parent;
  if (summary.links > 0 && place != InodeId()) directories[place] += amount;
}

// Each directory is visited once, after all below it, however deep the tree is.
void Amounts::AddUpwards(const std::function<InodeId(InodeId)>& parent_of) {
  struct Node {
    InodeId parent;
    size_t children_left = 0;
  };
  absl::flat_hash_map<InodeId, Node> nodes;
  for (const auto& [directory, amount] : directories) {
    for (InodeId at = directory; at != InodeId() && !nodes.contains(at);) {
      const InodeId parent = parent_of(at);
      nodes[at].parent = parent;
      at = parent;
    }
  }
  for (const auto& [directory, node] : nodes) {
    if (node.parent != InodeId()) ++nodes.find(node.parent)->second.children_left;
  }
  std::vector<InodeId> ready;
  for (const auto& [directory, node] : nodes) {
    if (node.children_left == 0) ready.push_back(directory);
  }
  while (!ready.empty()) {
    const InodeId directory = ready.back();
    ready.pop_back();
    const InodeId parent = nodes[directory].parent;
    if (parent == InodeId()) continue;
    const Amount amount = directories[directory];
    directories[parent] += amount;
    if (--nodes[parent].children_left == 0) ready.push_back(parent);
  }
}

void SumKeeper::Follow(const InodeChange& change) {
  if (change.before && change.after && CountsAlike(*change.before, *change.after)) return;
  const std::string& next_key = txn_.state().books().next_key();
  // The count is still dropping old sums, or noting names.
  if (!next_key.empty() && !next_key.starts_with(schema::kInodePrefix)) return;
  if (next_key.empty() || schema::InodeKey(change.inode) < next_key) {
    if (change.before) pending_.Add(change.inode, *change.before, /*subtracts=*/true);
    if (change.after) pending_.Add(change.inode, *change.after);
  }
  if (!change.before || !S_ISDIR(change.before->mode)) return;
  const InodeId to = change.after ? change.after->parent : InodeId();
  if (to != change.before->parent) MoveTree(change.inode, change.before->parent, to);
}

// The directories above have only what the row says. What is pending goes up the new way later.
void SumKeeper::MoveTree(InodeId directory, InodeId from, InodeId to) {
  std::string key = schema::TreeSumsKey(from, directory);
  const Amount stored = Load(key);
  txn_.Erase(std::move(key));
  if (from != InodeId()) pending_.directories[from] += -stored;  // The tree of a job has no parent.
  if (to == InodeId()) {
    pending_.directories.erase(directory);
    return;
  }
  AddTo(schema::TreeSumsKey(to, directory), stored);
  pending_.directories[to] += stored;
}

Amount SumKeeper::Load(const std::string& key) const {
  const auto row = LoadRow<v1::Sums>(txn_, key);
  return row && *row ? Amount::From(**row) : Amount();
}

void SumKeeper::AddTo(std::string key, const Amount& amount) {
  if (amount == Amount()) return;
  Amount sum = Load(key);
  sum += amount;
  sum == Amount() ? txn_.Erase(std::move(key)) : txn_.Put(std::move(key), sum.ToSums());
}

Amounts SumKeeper::Finish() {
  const auto parent_of = [&](InodeId directory) {
    const v1::FeedDirectory* entry = directories_.Find(directory);
    return InodeId(entry == nullptr ? 0 : entry->parent());
  };
  absl::erase_if(pending_.directories, [](const auto& entry) { return entry.second == Amount(); });
  pending_.AddUpwards(parent_of);
  for (const auto& [directory, amount] : pending_.directories) {
    AddTo(schema::TreeSumsKey(parent_of(directory), directory), amount);
  }
  for (const auto& [owner, amount] : pending_.owners) AddTo(schema::OwnerSumsKey(owner), amount);
  return std::exchange(pending_, {});
}

}  // namespace cairn
