#include "cli/copy/hard_links.h"

#include <utility>

namespace cairn::copying {

bool HardLinks::Visit(const Stat& source, Link link) {
  absl::ReleasableMutexLock lock(&mu_);
  const auto [found, is_first] = groups_.try_emplace(IdOf(source));
  Group& group = found->second;
  group.unvisited = (is_first ? source.st_nlink : group.unvisited) - 1;
  if (is_first) return true;
  if (!group.first) {
    group.waiting.push_back(std::move(link));
    return false;
  }
  const First first = *group.first;
  if (group.unvisited == 0) groups_.erase(found);
  lock.Release();
  link(first);
  return false;
}

void HardLinks::Finish(const Stat& source, const First& first) {
  absl::ReleasableMutexLock lock(&mu_);
  Group& group = groups_.at(IdOf(source));
  group.first = first;
  const std::vector<Link> waiting = std::exchange(group.waiting, {});
  if (group.unvisited == 0) groups_.erase(IdOf(source));
  lock.Release();
  for (const Link& link : waiting) link(first);
}

bool HardLinks::Claim(const Stat& source, const Stat& target) {
  const absl::MutexLock lock(&mu_);
  const auto found = claims_.find(IdOf(target));
  if (found != claims_.end() && target.st_nlink > 1) return found->second == IdOf(source);
  if (target.st_nlink > 1) claims_.emplace(IdOf(target), IdOf(source));
  return true;
}

}  // namespace cairn::copying
