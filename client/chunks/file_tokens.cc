#include "client/chunks/file_tokens.h"

#include <fcntl.h>

#include <utility>

#include "client/metadata/delegation.h"
#include "common/await.h"

namespace cairn::client {

void FileTokens::Learn(const std::string& token, int open_flags, const v1::Caller& opener) {
  const int mode = open_flags & O_ACCMODE;
  absl::MutexLock lock(&mu_);
  const auto learn = [&](Right& right) {
    if (token != kDeferredToken || right.token.empty()) right = {true, token, opener};
  };
  if (mode != O_WRONLY) learn(rights_.read);
  if (mode != O_RDONLY) learn(rights_.write);
}

void FileTokens::LearnDeferred(const std::string& token) {
  absl::MutexLock lock(&mu_);
  for (Right* right : {&rights_.read, &rights_.write}) {
    if (!token.empty() && right->token == kDeferredToken) right->token = token;
  }
}

void FileTokens::LearnAfterTruncate(const std::string& token) {
  absl::MutexLock lock(&mu_);
  if (!token.empty() && rights_.write.wanted) rights_.write.token = token;
}

std::string FileTokens::For(TokenUse use) const {
  absl::MutexLock lock(&mu_);
  if (use == TokenUse::kRead) return rights_.read.token;
  if (use == TokenUse::kWrite) return rights_.write.token;
  return rights_.write.token.empty() ? rights_.read.token : rights_.write.token;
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
}

std::optional<FileTokens::Rights> FileTokens::BeginRenewal(BootTime refused_try,
                                                           Deadline deadline) {
  absl::MutexLock lock(&mu_);
  const auto alone = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !renewing_; };
  if (!AwaitUntil(mu_, alone, deadline) || renewal_ended_ > refused_try) return std::nullopt;
  renewing_ = true;
  return rights_;
}

void FileTokens::EndRenewal(Rights renewed) {
  absl::MutexLock lock(&mu_);
  if (!renewed.read.token.empty()) rights_.read = std::move(renewed.read);
  if (!renewed.write.token.empty()) rights_.write = std::move(renewed.write);
  renewing_ = false;
  renewal_ended_ = SystemClock().Now();
}

}  // namespace cairn::client
