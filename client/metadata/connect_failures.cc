#include "client/metadata/connect_failures.h"

#include "common/logging.h"

namespace cairn::client {

namespace {
// Returns the message without the address, which the callers print themselves.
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

void ConnectFailures::Forget(const Address& address) {
  bool lasted = false;
  {
    absl::MutexLock lock(&mu_);
    const auto ended = failures_.extract(address.ToString());
    lasted = !ended.empty() && ended.mapped().lasts;
  }
  if (lasted && changed_) changed_();
}

// Returns true if the result of Lasting() has changed.
bool ConnectFailures::NoteLocked(const std::string& server, const Status& outcome, BootTime began) {
  if (outcome.ok()) {
    const auto ended = failures_.find(server);
    if (ended == failures_.end()) return false;
    LOG_INFO("server is reachable again address={}", server);
    const bool lasted = ended->second.lasts;
    failures_.erase(ended);
    return lasted;
  }
  const BootTime now = clock_.Now();
  std::erase_if(failures_, [&](const auto& old) { return began - old.second.last > kForgotten; });
  const auto [entry, fresh] = failures_.try_emplace(server);
  FailureRecord& record = entry->second;
  record.last = now;
  record.cause = CauseOf(outcome, server);
  if (fresh) {
    LOG_WARN("server is unreachable address={} cause=\"{}\"", server, record.cause);
    record.since = began;
  }
  return !std::exchange(record.lasts, now - record.since >= kLasts) && record.lasts;
}

std::vector<std::string> ConnectFailures::Lasting() const {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  std::vector<std::string> sentences;
  for (const auto& [server, record] : failures_) {
    if (!record.lasts || now - record.last > kForgotten) continue;
    sentences.push_back(fmt::format("it cannot reach {}: {}", server, record.cause));
  }
  return sentences;
}

}  // namespace cairn::client
