#include "client/metadata/known_names.h"

#include <fmt/format.h>

#include <functional>
#include <utility>

#include "common/hash.h"

namespace cairn::client {

namespace {

size_t KeyOfName(InodeId parent, std::string_view name) {
  return std::hash<std::string_view>()(name) ^ MixBits(parent.value);
}

}  // namespace

void KnownNames::Note(InodeId inode, InodeId parent, std::string_view name, Kind kind) {
  absl::MutexLock lock(&mu_);
  if (const auto known = places_.find(inode); known != places_.end()) {
    Place& place = known->second;
    place.noted = next_sweep_;
    if (place.parent == parent && place.name == name && place.kind == kind) return;
  }
  Move(inode, parent, name, kind);
  if (places_.size() >= sweep_at_) Sweep();
}

InodeId KnownNames::NoteRename(InodeId parent, std::string_view name, InodeId new_parent,
                               std::string_view new_name, bool exchange) {
  absl::MutexLock lock(&mu_);
  const InodeId source = Find(parent, name);
  const InodeId target = exchange ? Find(new_parent, new_name) : InodeId();
  if (places_.contains(source)) Move(source, new_parent, new_name, places_.at(source).kind);
  if (places_.contains(target)) Move(target, parent, name, places_.at(target).kind);
  return source;
}

void KnownNames::Move(InodeId inode, InodeId parent, std::string_view name, Kind kind) {
  if (inode == kRootInode || inode == parent) return;
  // Another mount may have turned the tree around. The parent's own place is outdated then.
  for (InodeId above = parent; kind == Kind::kDirectory && above != InodeId();) {
    above = ParentOf(above);
    if (above == inode) Forget(parent);
  }
  const bool marked = RemoveMark(inode);
  Forget(inode);
  places_[inode] = {parent, std::string(name), kind, next_sweep_};
  by_name_[KeyOfName(parent, name)] = inode;
  if (marked) AddMark(inode);
}

void KnownNames::Forget(InodeId inode) {
  const auto known = places_.find(inode);
  if (known == places_.end()) return;
  const bool marked = RemoveMark(inode);
  const auto named = by_name_.find(KeyOfName(known->second.parent, known->second.name));
  if (named != by_name_.end() && named->second == inode) by_name_.erase(named);
  places_.erase(known);
  if (marked) AddMark(inode);
}

InodeId KnownNames::Find(InodeId parent, std::string_view name) const {
  const auto named = by_name_.find(KeyOfName(parent, name));
  if (named == by_name_.end()) return {};
  const Place& place = places_.at(named->second);
  return place.parent == parent && place.name == name ? named->second : InodeId();
}

InodeId KnownNames::ParentOf(InodeId inode) const {
  const auto known = places_.find(inode);
  return known == places_.end() ? InodeId() : known->second.parent;
}

InodeId KnownNames::OnlyParentOf(InodeId inode) const {
  const auto known = places_.find(inode);
  const bool certain = known != places_.end() && known->second.kind != Kind::kFileWithLinks;
  return certain ? known->second.parent : InodeId();
}

void KnownNames::NoteQueue(InodeId directory) {
  absl::MutexLock lock(&mu_);
  if (queues_.size() >= capacity_) queues_.clear();  // Their next use notes them again.
  queues_.insert(directory);
}

bool KnownNames::IsJob(InodeId file) const {
  absl::MutexLock lock(&mu_);
  return queues_.contains(ParentOf(file)) && !places_.at(file).name.starts_with('.');
}

bool KnownNames::IsQueue(InodeId directory) const {
  absl::MutexLock lock(&mu_);
  return queues_.contains(directory);
}

bool KnownNames::MakesJob(InodeId directory, std::string_view name) const {
  return IsQueue(directory) && !name.starts_with('.');
}

void KnownNames::Mark(InodeId file) {
  absl::MutexLock lock(&mu_);
  AddMark(file);
}

void KnownNames::Unmark(InodeId file) {
  absl::MutexLock lock(&mu_);
  RemoveMark(file);
}

bool KnownNames::IsMarked(InodeId inode) const {
  const auto siblings = marked_.find(OnlyParentOf(inode));
  return siblings != marked_.end() && siblings->second.contains(inode);
}

void KnownNames::AddMark(InodeId inode) {
  while (inode != InodeId() && inode != kRootInode) {
    const InodeId parent = OnlyParentOf(inode);
    if (!marked_[parent].insert(inode).second) return;
    inode = parent;
  }
}

bool KnownNames::RemoveMark(InodeId inode) {
  if (!IsMarked(inode)) return false;
  while (inode != InodeId() && inode != kRootInode) {
    const auto siblings = marked_.find(OnlyParentOf(inode));
    siblings->second.erase(inode);
    if (!siblings->second.empty()) break;
    inode = siblings->first;
    marked_.erase(siblings);
  }
  return true;
}

std::vector<InodeId> KnownNames::MarkedBelow(InodeId directory) const {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> files;
  std::vector<InodeId> directories{InodeId(), directory};
  while (!directories.empty()) {
    const auto children = marked_.find(directories.back());
    directories.pop_back();
    if (children == marked_.end()) continue;
    for (const InodeId child : children->second) {
      if (child != directory) (marked_.contains(child) ? directories : files).push_back(child);
    }
  }
  return files;
}

std::vector<InodeId> KnownNames::Ancestry(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> ancestry;
  for (; inode != InodeId(); inode = ParentOf(inode)) ancestry.push_back(inode);
  return ancestry;
}

std::pair<InodeId, std::string> KnownNames::OnlyPlaceOf(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const InodeId parent = OnlyParentOf(inode);
  return {parent, parent == InodeId() ? "" : places_.at(inode).name};
}

std::string KnownNames::PathOf(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  std::string path;
  for (auto known = places_.find(inode); known != places_.end(); known = places_.find(inode)) {
    path.insert(0, "/" + known->second.name);
    inode = known->second.parent;
  }
  if (inode != kRootInode) return fmt::format("<inode {}>{}", inode.value, path);
  return path.empty() ? "/" : path;
}

size_t KnownNames::size() const {
  absl::MutexLock lock(&mu_);
  return places_.size();
}

// A program may work below a directory for hours without naming it, so ancestors stay too.
void KnownNames::Sweep() {
  absl::flat_hash_set<InodeId> staying;
  for (const auto& [inode, place] : places_) {
    if (place.noted != next_sweep_ && !IsMarked(inode)) continue;
    InodeId above = inode;
    while (above != InodeId() && staying.insert(above).second) above = ParentOf(above);
  }
  const auto goes = [&staying](InodeId inode) { return !staying.contains(inode); };
  absl::erase_if(places_, [&](const auto& entry) { return goes(entry.first); });
  absl::erase_if(by_name_, [&](const auto& entry) { return goes(entry.second); });
  ++next_sweep_;
  sweep_at_ = places_.size() + capacity_;
}

}  // namespace cairn::client
