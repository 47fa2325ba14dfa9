#include "client/chunks/file_tokens.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "client/metadata/delegation.h"
#include "common/await.h"
#include "rpc/chunk_token.h"
#include "rpc/pool_layout.h"

namespace cairn::client {

FileTokens::Traits FileTokens::TraitsOf(const std::string& token) {
  const std::optional<UncheckedToken> parsed =
      token.empty() ? std::nullopt : UncheckedToken::Parse(token);
  if (!parsed) return {};
  const v1::TokenClaims& claims = parsed->claims();
  Traits traits{claims.generation(), claims.era(), !claims.bases().empty()};
  if (!claims.has_layout()) return traits;
  traits.places =
      std::make_shared<const Places>(Places{claims.layout(),
                                            !claims.has_top() || claims.top() != 0,
                                            {claims.bases().begin(), claims.bases().end()}});
  return traits;
}

// If no layer has the chunk, any disk can say so.
v1::Layout FileTokens::Places::ForRead(uint32_t index) const {
  if (has_top || bases.empty()) return layout;
  const auto highest = std::find_if(bases.begin(), bases.end() - 1, [&](const v1::BaseLayer& base) {
    return CountsForChunk(base, index);
  });
  return LayoutIn(highest->place(), layout);
}

void FileTokens::Review() {
  read_ = TraitsOf(rights_.read.token);
  write_ = rights_.write.token == rights_.read.token ? read_ : TraitsOf(rights_.write.token);
  if (write_.era > 0) needed_generation_ = std::max(needed_generation_, write_.generation);
}

void FileTokens::Learn(const std::string& token, int open_flags, const v1::Caller& opener) {
  const int mode = open_flags & O_ACCMODE;
  absl::MutexLock lock(&mu_);
  const auto learn = [&](Right& right) {
    if (token != kDeferredToken || right.token.empty()) right = {true, token, opener};
  };
  if (mode != O_WRONLY) learn(rights_.read);
  if (mode != O_RDONLY) learn(rights_.write);
  Review();
}

void FileTokens::LearnDeferred(const std::string& token) {
  absl::MutexLock lock(&mu_);
  for (Right* right : {&rights_.read, &rights_.write}) {
    if (!token.empty() && right->token == kDeferredToken) right->token = token;
  }
  Review();
}

void FileTokens::LearnAfterChange(const std::string& token) {
  absl::MutexLock lock(&mu_);
  if (token.empty() || !rights_.write.wanted) return;
  rights_.write.token = token;
  Review();
}

FileTokens::PlacedToken FileTokens::GetPlaced(TokenUse use) const {
  absl::MutexLock lock(&mu_);
  const bool is_read_newer =
      std::pair(read_.generation, read_.era) > std::pair(write_.generation, write_.era);
  const bool takes_read = use == TokenUse::kSync ? rights_.write.token.empty() || is_read_newer
                                                 : use == TokenUse::kRead;
  return takes_read ? PlacedToken{rights_.read.token, read_.places}
                    : PlacedToken{rights_.write.token, write_.places};
}

void FileTokens::NoteLayeredGeneration(uint64_t generation) {
  absl::MutexLock lock(&mu_);
  needed_generation_ = std::max(needed_generation_, generation);
}

bool FileTokens::IsReadOutdated() const {
  absl::MutexLock lock(&mu_);
  return !rights_.read.token.empty() && read_.generation < needed_generation_;
}

bool FileTokens::MayReadLocally(std::optional<uint64_t> generation) const {
  absl::MutexLock lock(&mu_);
  return !read_.has_bases && generation.value_or(UINT64_MAX) >= needed_generation_;
}

bool FileTokens::WritesAboveBase() const {
  absl::MutexLock lock(&mu_);
  return write_.has_bases;
}

bool FileTokens::IsGone() const {
  absl::MutexLock lock(&mu_);
  return rights_.is_gone;
}

FileTokens::Rights FileTokens::rights() const {
  absl::MutexLock lock(&mu_);
  return rights_;
}

v1::Caller FileTokens::Writer() const {
  absl::MutexLock lock(&mu_);
  return rights_.write.opener;
}

bool FileTokens::Cover(int open_flags) const {
  const int mode = open_flags & O_ACCMODE;
  absl::MutexLock lock(&mu_);
  return (mode == O_WRONLY || !rights_.read.token.empty()) &&
         (mode == O_RDONLY || !rights_.write.token.empty());
}

void FileTokens::Replace(TokenUse use, const std::string& old, const std::string& renewed) {
  absl::MutexLock lock(&mu_);
  Right& right = use == TokenUse::kRead ? rights_.read : rights_.write;
  if (right.token == old) right.token = renewed;
  Review();
}

std::optional<FileTokens::Rights> FileTokens::BeginRenewal(BootTime refused_try,
                                                           Deadline deadline) {
  absl::MutexLock lock(&mu_);
  const auto alone = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !renewing_; };
  if (!AwaitUntil(mu_, alone, deadline) || renewal_answered_ > refused_try) return std::nullopt;
  renewing_ = true;
  return rights_;
}

void FileTokens::EndRenewal(Rights renewed, bool was_answered) {
  absl::MutexLock lock(&mu_);
  if (!renewed.read.token.empty()) rights_.read = std::move(renewed.read);
  if (!renewed.write.token.empty()) rights_.write = std::move(renewed.write);
  rights_.is_gone = renewed.is_gone;
  Review();
  renewing_ = false;
  if (was_answered) renewal_answered_ = SystemClock().Now();
}

bool FileTokens::WasAnsweredSince(BootTime moment) const {
  absl::MutexLock lock(&mu_);
  return renewal_answered_ > moment;
}

}  // namespace cairn::client
