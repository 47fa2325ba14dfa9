#include "chunkserver/replication/core/write_progress.h"

#include <algorithm>

#include "chunkserver/replication/core/seeded_bug.h"

namespace cairn {

std::vector<ServerId> WriteProgress::Targets() const {
  std::vector<ServerId> servers;
  servers.reserve(targets_.size());
  for (const Target& target : targets_) servers.push_back(target.server);
  return servers;
}

std::vector<ServerId> WriteProgress::FailedTargets() const {
  std::vector<ServerId> servers;
  for (const Target& target : targets_) {
    if (target.send == Send::kFailed) servers.push_back(target.server);
  }
  return servers;
}

bool WriteProgress::HasFailedAt(ServerId server) const {
  const Target* target = Find(server);
  return target != nullptr && target->send == Send::kFailed;
}

bool WriteProgress::IsUnconfirmedAt(ServerId server) const {
  const Target* target = Find(server);
  return target != nullptr && target->send != Send::kConfirmed;
}

int WriteProgress::AttemptsAt(ServerId server) const {
  const Target* target = Find(server);
  return target == nullptr ? 0 : target->attempts;
}

void WriteProgress::NoteRelayed(ServerId server) {
  if (Target* target = Find(server)) target->send = Send::kRelayed;
}

bool WriteProgress::IsRelayedTo(ServerId server) const {
  const Target* target = Find(server);
  return target != nullptr && target->send == Send::kRelayed;
}

void WriteProgress::NoteConfirmed(ServerId server, bool synced) {
  if (Target* target = Find(server)) {
    *target = {server, Send::kConfirmed, target->attempts + 1, synced};
  }
}

void WriteProgress::NoteFailed(ServerId server) {
  if (Target* target = Find(server)) *target = {server, Send::kFailed, target->attempts + 1, false};
}

bool WriteProgress::BeginResend(ServerId server) {
  if (!HasFailedAt(server)) return false;
  Find(server)->send = Send::kInFlight;
  return true;
}

std::vector<ServerId> WriteProgress::RequireTrim(uint64_t generation, ServerId source) {
  required_trim_ = generation;
  std::vector<ServerId> confirmed;
  for (const Target& target : targets_) {
    if (target.send != Send::kConfirmed || target.server == source) continue;
    confirmed.push_back(target.server);
  }
  return confirmed;
}

WriteProgress::Verdict WriteProgress::Judge(const std::vector<ServerId>& required) {
  Verdict verdict;
  for (const ServerId server : required) {
    const Target* target = Find(server);
    if (target == nullptr) {
      targets_.push_back({.server = server, .send = Send::kFailed});
      verdict.joined.push_back(server);
      verdict.complete = false;
    } else if (target->send == Send::kConfirmed) {
      verdict.synced = verdict.synced && target->synced;
    } else if (target->send != Send::kFailed ||
               !ReplicationBugIs(ReplicationBug::kFailedMemberIgnored)) {
      verdict.complete = false;
    }
  }
  return verdict;
}

WriteProgress::Target* WriteProgress::Find(ServerId server) {
  const auto found = std::ranges::find(targets_, server, &Target::server);
  return found == targets_.end() ? nullptr : &*found;
}

const WriteProgress::Target* WriteProgress::Find(ServerId server) const {
  const auto found = std::ranges::find(targets_, server, &Target::server);
  return found == targets_.end() ? nullptr : &*found;
}

}  // namespace cairn
