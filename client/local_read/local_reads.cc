#include "client/local_read/local_reads.h"

#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "common/logging.h"
#include "common/retry.h"

namespace cairn::client {
namespace {

// Grants get at most a quarter of the descriptor limit, because the mount needs descriptors too.
size_t GrantBudget(size_t wanted) {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 16;
  return std::min<size_t>(wanted, static_cast<size_t>(limit.rlim_cur / 4));
}

ChunkId IdOf(const v1::ChunkAddress& chunk) {
  return {InodeId(chunk.inode()), chunk.index()};
}

bool IsConnectionBroken(ErrorCode code) {
  return IsUnreachable(code) || code == ErrorCode::kCorruption;
}

}  // namespace

LocalReads::LocalReads(bool enabled, const Clock& clock, size_t max_grants)
    : enabled_(enabled), clock_(clock), max_grants_(GrantBudget(max_grants)) {}

LocalReads::Plan LocalReads::PlanRead(const Route& route, const v1::ChunkAddress& chunk,
                                      uint32_t length) {
  const ChunkId id = IdOf(chunk);
  absl::MutexLock lock(&mu_);
  if (session_ != SessionId(chunk.session())) Clear();
  session_ = SessionId(chunk.session());
  const bool is_new = !chunks_.contains(id);
  ChunkEntry* const entry = Use(id);
  if (entry == nullptr) return {};
  if (entry->grant != nullptr && entry->grant->Fits(chunk)) {
    return ClaimFrameRead(route.server) ? Plan() : Plan{entry->grant, nullptr};
  }
  entry->grant.reset();
  LocalConnectionPtr connection = ConnectionTo(route);
  if (connection == nullptr || !ShouldRequestGrant(*entry, is_new, length, *connection, id))
    return {};
  return {nullptr, std::move(connection)};
}

std::optional<Payload> LocalReads::Read(const Route& route, const v1::ChunkAddress& chunk,
                                        uint32_t offset, uint32_t length) {
  if (!enabled_ || route.address.unix_path.empty()) return std::nullopt;
  Plan plan = PlanRead(route, chunk, length);
  if (plan.connection != nullptr) plan.grant = FetchGrant(route, plan.connection, chunk);
  if (plan.grant == nullptr) return std::nullopt;
  return ReadWith(route, plan.grant, IdOf(chunk), offset, length);
}

bool LocalReads::WillRead(const Route& route, ChunkId id) {
  if (!enabled_ || route.address.unix_path.empty()) return false;
  absl::MutexLock lock(&mu_);
  if (ConnectionTo(route) == nullptr) return false;
  const auto entry = chunks_.find(id);
  if (entry == chunks_.end()) return chunks_.size() < max_grants_ || CanEvict();
  return entry->second.grant != nullptr || !entry->second.seen_change;
}

void LocalReads::EndSession(SessionId session) {
  absl::MutexLock lock(&mu_);
  if (session_ == session) Clear();
}

void LocalReads::Clear() {
  chunks_.clear();
  by_use_.clear();
  servers_.clear();
}

// Only the least recently used entry is a candidate for eviction.
bool LocalReads::CanEvict() const {
  return !by_use_.empty() && clock_.Now() >= chunks_.at(by_use_.back()).used + kKept;
}

LocalReads::ChunkEntry* LocalReads::Use(ChunkId id) {
  const BootTime now = clock_.Now();
  const auto found = chunks_.find(id);
  if (found != chunks_.end()) {
    by_use_.splice(by_use_.begin(), by_use_, found->second.by_use);
    found->second.used = now;
    return &found->second;
  }
  if (by_use_.size() >= max_grants_) {
    if (!CanEvict()) return nullptr;
    chunks_.erase(by_use_.back());
    by_use_.pop_back();
  }
  by_use_.push_front(id);
  ChunkEntry& entry = chunks_[id];
  entry.used = now;
  entry.by_use = by_use_.begin();
  return &entry;
}

void LocalReads::DropStale() {
  absl::MutexLock lock(&mu_);
  for (auto& [id, server] : servers_) {
    if (server.connection != nullptr && !server.connection->IsOpen()) CloseConnection(server);
  }
  for (auto& [id, entry] : chunks_) {
    if (entry.grant == nullptr || entry.grant->IsCurrent()) continue;
    entry.seen_change = entry.grant->connection().page()->ChunkChange(id);
    entry.grant.reset();
  }
}

bool LocalReads::ClaimFrameRead(ServerId server) {
  BootTime& next_frame_read = servers_[server].next_frame_read;
  const BootTime now = clock_.Now();
  if (now < next_frame_read) return false;
  next_frame_read = now + kShowEvery;
  return true;
}

// Connecting under the lock is safe: a connect to a UNIX socket succeeds or fails at once.
LocalConnectionPtr LocalReads::ConnectionTo(const Route& route) {
  Server& server = servers_[route.server];
  if (server.socket != route.address.unix_path) server = {route.address.unix_path, nullptr, {}, {}};
  if (server.connection != nullptr || clock_.Now() < server.connect_after) return server.connection;
  Result<LocalConnectionPtr> connection = LocalConnection::Connect(server.socket, route.server);
  if (connection.has_value()) {
    server.connection = *std::move(connection);
  } else {
    LOG_DEBUG("local reads unavailable server={} cause=\"{}\"", route.server, connection.error());
    server.connect_after = clock_.Now() + kConnectAgain;
  }
  return server.connection;
}

bool LocalReads::ShouldRequestGrant(ChunkEntry& entry, bool is_new, uint32_t length,
                                    const LocalConnection& connection, ChunkId id) {
  if (clock_.Now() < entry.retry_after) return false;
  if (is_new && length < kMinFirstReadBytes) return false;
  if (!entry.seen_change || connection.page() == nullptr) return true;
  const std::optional<uint64_t> change = connection.page()->QuietChange(id);
  const bool unchanged = change == entry.seen_change;
  if (change) entry.seen_change = change;
  return unchanged;
}

LocalGrantPtr LocalReads::FetchGrant(const Route& route, const LocalConnectionPtr& connection,
                                     const v1::ChunkAddress& chunk) {
  ++grant_requests_;
  Result<LocalConnection::Opened> opened = connection->Ask(chunk);
  Result<LocalGrantPtr> grant = opened.has_value()
                                    ? LocalGrant::Make(connection, chunk, *std::move(opened))
                                    : Fail(opened.error());
  if (grant.has_value()) {
    absl::MutexLock lock(&mu_);
    if (session_ != SessionId(chunk.session())) return nullptr;
    if (ChunkEntry* const entry = Use(IdOf(chunk)); entry != nullptr) {
      entry->grant = *grant;
      entry->seen_change.reset();
      servers_[route.server].next_frame_read = clock_.Now() + kShowEvery;
    }
    return *grant;
  }
  if (grant.error().code() == ErrorCode::kCancelled) return nullptr;
  LOG_DEBUG("local read not granted chunk={} cause=\"{}\"", IdOf(chunk), grant.error());
  if (IsConnectionBroken(grant.error().code())) {
    ForgetConnection(route, *connection);
  } else {
    RecordRefusal(*connection, IdOf(chunk));
  }
  return nullptr;
}

std::optional<Payload> LocalReads::ReadWith(const Route& route, const LocalGrantPtr& grant,
                                            ChunkId id, uint32_t offset, uint32_t length) {
  LocalGrant::Read read = grant->ReadBlocks(clock_, offset, length);
  if (read.outcome == LocalGrant::Outcome::kBelieved) {
    ++reads_;
    return std::move(read.bytes);
  }
  if (read.outcome == LocalGrant::Outcome::kDamaged) ++damaged_;
  if (read.outcome == LocalGrant::Outcome::kEnded && !grant->connection().IsOpen()) {
    ForgetConnection(route, grant->connection());
    return std::nullopt;
  }
  // The server has no lease. The grant is kept because the next lease may make it usable again.
  if (read.outcome == LocalGrant::Outcome::kEnded) return std::nullopt;
  absl::MutexLock lock(&mu_);
  const auto entry = chunks_.find(id);
  if (entry == chunks_.end() || entry->second.grant != grant) return std::nullopt;
  entry->second.grant.reset();
  entry->second.seen_change = grant->connection().page()->ChunkChange(id);
  if (read.outcome == LocalGrant::Outcome::kDamaged) {
    entry->second.retry_after = clock_.Now() + kAskAgain;
  }
  return std::nullopt;
}

void LocalReads::RecordRefusal(const LocalConnection& connection, ChunkId id) {
  absl::MutexLock lock(&mu_);
  ChunkEntry* const entry = Use(id);
  if (entry == nullptr) return;
  entry->retry_after = clock_.Now() + kAskAgain;
  entry->seen_change = connection.page() == nullptr ? 0 : connection.page()->ChunkChange(id);
}

void LocalReads::ForgetConnection(const Route& route, const LocalConnection& connection) {
  absl::MutexLock lock(&mu_);
  const auto server = servers_.find(route.server);
  if (server != servers_.end() && server->second.connection.get() == &connection)
    CloseConnection(server->second);
}

void LocalReads::CloseConnection(Server& server) {
  for (auto& [id, entry] : chunks_) {
    if (entry.grant != nullptr && &entry.grant->connection() == server.connection.get())
      entry.grant.reset();
  }
  server.connection.reset();
  server.connect_after = clock_.Now() + kConnectAgain;
}

}  // namespace cairn::client
