#include "client/metadata/connect_failures.h"

#include "common/logging.h"

namespace cairn::client {

namespace {
// Without the address, which stands in front of it anyhow.
std::string CauseOf(const Status& failure, const std::string& server) {
  const std::string introduction = fmt::format("connect to {}: ", server);
  const std::string& text = failure.message();
  return text.starts_with(introduction) ? text.substr(introduction.size()) : text;
}
}  // namespace

void ConnectFailures::Note(const Address& address, const Status& outcome, BootTime began) {
  bool changed = false;
  {
    absl::MutexLock lock(&mu_);
    changed = NoteLocked(address.ToString(), outcome, began);
  }
  if (changed && changed_) changed_();
}

// True: Lasting() answers something else from now on.
bool ConnectFailures::NoteLocked(const std::string& server, const Status& outcome, BootTime began) {
  if (outcome.ok()) {
    const auto ended = troubles_.find(server);
    if (ended == troubles_.end()) return false;
    LOG_INFO("server can be reached again address={}", server);
    const bool lasted = ended->second.lasts;
    troubles_.erase(ended);
    return lasted;
  }
  const BootTime now = clock_.Now();
  const auto [entry, fresh] = troubles_.try_emplace(server);
  Trouble& trouble = entry->second;
  trouble.last = now;
  trouble.cause = CauseOf(outcome, server);
  if (fresh) {
    LOG_WARN("server cannot be reached address={} cause=\"{}\"", server, trouble.cause);
    trouble.since = began;
  }
  return !std::exchange(trouble.lasts, now - trouble.since >= kLasts) && trouble.lasts;
}

std::vector<std::string> ConnectFailures::Lasting() const {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  std::vector<std::string> sentences;
  for (const auto& [server, trouble] : troubles_) {
    if (!trouble.lasts || now - trouble.last > kForgotten) continue;
    sentences.push_back(fmt::format("it cannot reach {}: {}", server, trouble.cause));
  }
  return sentences;
}

}  // namespace cairn::client
