#include "client/inode_table.h"

#include <algorithm>
#include <utility>

namespace cairn::client {

namespace {
constexpr size_t kMostMemories = 1 << 16;
constexpr size_t kMostResting = 1 << 13;
}  // namespace

InodeStatePtr InodeTable::FindLocked(InodeId inode) const {
  if (auto it = states_.find(inode); it != states_.end()) return it->second;
  auto it = resting_.find(inode);
  return it == resting_.end() ? nullptr : it->second.state;
}

void InodeTable::Wake(InodeId inode) {
  auto it = resting_.find(inode);
  if (it == resting_.end()) return;
  rests_.erase(it->second.age);
  states_[inode] = std::move(it->second.state);
  resting_.erase(it);
  session_->opens().SetResting(resting_.size());
}

bool InodeTable::LayToRest(const InodeStatePtr& state, InodeStatePtr& oldest) {
  const bool may_rest = leases_ != nullptr && leases_->MayRead(state->id) &&
                        state->extension.standing() == Extension::Standing::kNone &&
                        !state->error_untold && state->attributes.links() > 0;
  if (!may_rest) return false;
  state->cache.Clear();
  resting_[state->id] = {state, rests_.insert(rests_.end(), state->id)};
  session_->opens().SetResting(resting_.size());
  states_.erase(state->id);
  if (resting_.size() > kMostResting) oldest = resting_.at(rests_.front()).state;
  return true;
}

InodeStatePtr InodeTable::Reopen(InodeId inode, SessionId session,
                                 const std::function<bool(const InodeState&)>& suits) {
  absl::MutexLock lock(&mu_);
  const InodeStatePtr state = FindLocked(inode);
  if (state == nullptr || state->session != session) return nullptr;
  absl::MutexLock state_lock(&state->mu);
  if (!suits(*state)) return nullptr;
  Wake(inode);
  ++state->handles;
  return state;
}

// At one stroke, so that nobody opens it in between.
bool InodeTable::EndRest(InodeId inode, bool alone) {
  InodeStatePtr state;
  {
    absl::MutexLock lock(&mu_);
    const auto rest = resting_.find(inode);
    if (rest == resting_.end()) return false;
    state = rest->second.state;
    absl::MutexLock state_lock(&state->mu);
    if (!IsIdle(*state)) return false;
    if (alone && !session_->opens().CloseAlone(inode)) return false;
    Wake(inode);
    PutAway(*state);
  }
  session_->Release(state->session, inode);
  return true;
}

bool InodeTable::IsIdle(const InodeState& state) {
  return state.handles == 0 && state.Clean() && state.commit_holds == 0;
}

void InodeTable::PutAway(InodeState& state) {
  state.retired = true;
  state.cache.Clear();
  const Status untold = state.error_untold ? state.error : OkStatus();
  if (state.attributes.links() > 0) {
    Remember(state.id, {state.attributes, state.cached_version, state.unsynced, untold, {}});
  } else if (leases_ != nullptr) {
    leases_->Removed(state.id);
  }
  states_.erase(state.id);
}

void InodeTable::Removed(InodeId inode) {
  absl::MutexLock lock(&mu_);
  Forget(inode);
}

void InodeTable::EndRestsWithoutLease() {
  std::vector<InodeId> without;
  {
    absl::MutexLock lock(&mu_);
    for (const InodeId inode : rests_) {
      if (!leases_->MayRead(inode)) without.push_back(inode);
    }
  }
  for (const InodeId inode : without) EndRest(inode);
}

Result<InodeStatePtr> InodeTable::Acquire(const v1::EntryResponse& entry, SessionId session) {
  InodeId inode(entry.attributes().inode());
  absl::MutexLock lock(&mu_);
  auto memory = memories_.find(inode);
  if (memory != memories_.end() &&
      memory->second.attributes.version() > entry.attributes().version()) {
    return Fail(ErrorCode::kBusy, "inode {} has changed since that answer", inode);
  }
  Wake(inode);
  InodeStatePtr& state = states_[inode];
  // A state of a session that was lost stays with its handles and answers EIO there.
  bool fresh = state == nullptr || state->session != session;
  if (fresh) state = std::make_shared<InodeState>(inode, session);
  absl::MutexLock state_lock(&state->mu);
  bool remembered = fresh && Recall(*state);
  state->Learn(entry);
  if (state->file.layout().chunk_size() == 0) {
    if (fresh) states_.erase(inode);
    return Fail(ErrorCode::kCorruption, "inode {} came without a usable file map", inode);
  }
  // Whoever wrote it, perhaps this mount long ago: an fsync has to cover it.
  if (fresh && !remembered) state->unsynced.AddUnknown(state->runs);
  if (fresh) session_->opens().Retain(inode);
  ++state->handles;
  return state;
}

InodeStatePtr InodeTable::Find(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return FindLocked(inode);
}

void InodeTable::Release(const InodeStatePtr& state) {
  {
    absl::MutexLock lock(&state->mu);
    --state->handles;
  }
  RetireIfIdle(state);
}

void InodeTable::RetireIfIdle(const InodeStatePtr& state) {
  InodeStatePtr oldest;
  {
    absl::MutexLock lock(&mu_);
    absl::MutexLock state_lock(&state->mu);
    const auto it = states_.find(state->id);
    const auto rest = resting_.find(state->id);
    const bool rests_already = rest != resting_.end() && rest->second.state == state;
    if (!IsIdle(*state) || state->retired || rests_already) return;
    const bool rests = it != states_.end() && it->second == state && LayToRest(state, oldest);
    if (rests && oldest == nullptr) return;
    if (!rests) oldest = nullptr;
  }
  oldest == nullptr ? Retire(state) : (void)EndRest(oldest->id);
}

void InodeTable::Retire(const InodeStatePtr& state) {
  Extension::Standing extension{};
  {
    absl::MutexLock lock(&mu_);
    Status untold;
    bool current = false;
    {
      absl::MutexLock state_lock(&state->mu);
      if (!IsIdle(*state) || state->retired) return;
      extension = state->extension.standing();
      const auto it = states_.find(state->id);
      current = it != states_.end() && it->second == state;
      if (current) {
        PutAway(*state);
      } else {
        state->retired = true;
        state->cache.Clear();
        if (state->error_untold) untold = state->error;
      }
    }
    if (!current) return PassOn(state->id, untold);
  }
  session_->Release(state->session, state->id, extension);
}

// The file was opened again under another session.
void InodeTable::PassOn(InodeId inode, const Status& untold) {
  if (untold.ok()) return;
  if (auto it = states_.find(inode); it != states_.end()) {
    absl::MutexLock lock(&it->second->mu);
    return it->second->Failed(untold);
  }
  auto it = memories_.find(inode);
  if (it == memories_.end() || !it->second.untold.ok()) return;
  it->second.untold = untold;
  ++untold_errors_;
}

void InodeTable::Remember(InodeId inode, Memory memory) {
  Forget(inode);
  memory.age = ages_.insert(ages_.end(), inode);
  if (!memory.untold.ok()) ++untold_errors_;
  memories_.emplace(inode, std::move(memory));
  if (memories_.size() > kMostMemories) Forget(InodeId(ages_.front()));
}

void InodeTable::Forget(InodeId inode) {
  auto it = memories_.find(inode);
  if (it == memories_.end()) return;
  if (!it->second.untold.ok()) --untold_errors_;
  ages_.erase(it->second.age);
  memories_.erase(it);
}

bool InodeTable::Recall(InodeState& state) {
  auto it = memories_.find(state.id);
  if (it == memories_.end()) return false;
  state.cached_version = it->second.cached_version;
  state.unsynced = it->second.unsynced;
  if (!it->second.untold.ok()) state.Failed(it->second.untold);
  Forget(state.id);
  return true;
}

Status InodeTable::TakeUntoldError(InodeId inode) {
  absl::MutexLock lock(&mu_);
  if (auto it = states_.find(inode); it != states_.end()) {
    absl::MutexLock state_lock(&it->second->mu);
    return std::exchange(it->second->error_untold, false) ? it->second->error : OkStatus();
  }
  auto it = memories_.find(inode);
  if (it == memories_.end() || it->second.untold.ok()) return OkStatus();
  --untold_errors_;
  return std::exchange(it->second.untold, OkStatus());
}

InodeTable::Shown InodeTable::Reconcile(v1::EntryResponse& entry) const {
  InodeId inode(entry.attributes().inode());
  absl::MutexLock lock(&mu_);
  if (const InodeStatePtr known = FindLocked(inode)) {
    InodeState& state = *known;
    absl::MutexLock state_lock(&state.mu);
    state.Learn(entry);
    state.is_behind = entry.attributes().version() > state.attributes.version();
    *entry.mutable_attributes() =
        state.Overlaid(state.is_behind ? entry.attributes() : state.attributes);
    return {(state.HeldBytes() + 511) / 512, state.Clean() && !state.is_behind};
  }
  auto it = memories_.find(inode);
  if (it != memories_.end() && it->second.attributes.version() > entry.attributes().version()) {
    *entry.mutable_attributes() = it->second.attributes;
  }
  if (!entry.has_file()) return {0, true};
  // A listing leaves out the contents of small files, and the layout with them.
  const bool is_small = !entry.file().inline_data().empty() || !entry.file().has_layout();
  if (is_small) return {entry.attributes().size() == 0 ? 0 : kBlockSize / 512, true};
  uint64_t bytes = StoredBytes(RunSet(entry.file().runs()), PresentIn(entry.file()),
                               entry.file().layout().chunk_size(), entry.attributes().size());
  return {(bytes + 511) / 512, true};
}

std::vector<InodeStatePtr> InodeTable::Dirty() const {
  std::vector<InodeStatePtr> dirty;
  absl::MutexLock lock(&mu_);
  for (const auto& [inode, state] : states_) {
    absl::MutexLock state_lock(&state->mu);
    if (!state->Clean()) dirty.push_back(state);
  }
  return dirty;
}

std::vector<InodeStatePtr> InodeTable::All() const {
  std::vector<InodeStatePtr> all;
  absl::MutexLock lock(&mu_);
  for (const auto& [inode, state] : states_) all.push_back(state);
  for (const auto& [inode, resting] : resting_) all.push_back(resting.state);
  return all;
}

bool InodeTable::OwesNothing() const {
  absl::MutexLock lock(&mu_);
  return untold_errors_ == 0 && std::all_of(states_.begin(), states_.end(), [](const auto& entry) {
           absl::MutexLock state_lock(&entry.second->mu);
           return entry.second->Clean() && !entry.second->error_untold;
         });
}

}  // namespace cairn::client
