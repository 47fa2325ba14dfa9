#include "rpc/tls.h"

#include <openssl/crypto.h>
#include <pthread.h>
#include <sys/stat.h>

#include <csignal>
#include <utility>

#include "common/logging.h"
#include "rpc/tls_credentials.h"

namespace cairn {
namespace {

// A thread of gRPC may still be connecting when main() returns, so OpenSSL must not free its locks
// at exit. The option counts only if it comes before every other use of OpenSSL.
[[maybe_unused]] const int kOpenSslOutlivesMain =
    OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

constexpr Duration kWatchPeriod = std::chrono::seconds(1);

// The stamp changes when one of the files is written, replaced, or gets another owner or mode.
std::string StampOf(const TlsFiles& files) {
  std::string stamp;
  for (const std::string* path : {&files.ca, &files.certificate, &files.key}) {
    struct stat file {};
    (void)::stat(path->c_str(), &file);  // A missing file is stamped with zeros.
    stamp += fmt::format("{} {} {}.{};", file.st_ino, file.st_size, file.st_ctim.tv_sec,
                         file.st_ctim.tv_nsec);
  }
  return stamp;
}

void LogCertificateProblems(const TlsCredentials& credentials, v1::Role use) {
  if (const Status valid = credentials.CheckValid(); !valid.ok()) {
    LOG_ERROR("peers will refuse this process cause={}", valid.message());
  }
  if (use != v1::ROLE_METASERVER) return;
  if (const Status accepted = credentials.CheckMetaserver(); !accepted.ok()) {
    LOG_WARN("the certificate is not valid for a metaserver cause={}", accepted.message());
  }
}

}  // namespace

TlsContext::TlsContext(TlsFiles files, v1::Role use,
                       std::shared_ptr<const TlsCredentials> credentials)
    : files_(std::move(files)), use_(use), credentials_(std::move(credentials)) {}

TlsContext::~TlsContext() {
  watcher_.Stop();
}

Result<std::shared_ptr<const TlsContext>> TlsContext::Load(const TlsFiles& files) {
  ASSIGN_OR_RETURN(auto loaded, TlsCredentials::Load(files));
  return std::shared_ptr<const TlsContext>(new TlsContext(files, v1::ROLE_NONE, std::move(loaded)));
}

Result<std::shared_ptr<const TlsContext>> TlsContext::LoadAndWatch(const TlsFiles& files,
                                                                   v1::Role use,
                                                                   const TlsContents* contents) {
  // Taken first, so that no change is missed.
  const std::string stamp = contents == nullptr ? StampOf(files) : "";
  ASSIGN_OR_RETURN(auto loaded, TlsCredentials::Load(files, contents));
  if (IsServerRole(use)) RETURN_IF_ERROR(loaded->CheckRole(use));
  LogCertificateProblems(*loaded, use);
  std::shared_ptr<TlsContext> context(new TlsContext(files, use, std::move(loaded)));
  context->StartWatching(stamp);
  return std::shared_ptr<const TlsContext>(std::move(context));
}

Status TlsContext::Reload() const {
  ASSIGN_OR_RETURN(auto loaded, TlsCredentials::Load(files_));
  RETURN_IF_ERROR(loaded->CheckValid());
  RETURN_IF_ERROR(loaded->CheckRole(use_));
  // A metaserver that is alone works with any common name, and may keep it.
  if (use_ == v1::ROLE_METASERVER && credentials()->CheckMetaserver().ok()) {
    RETURN_IF_ERROR(loaded->CheckMetaserver());
  }
  absl::MutexLock lock(&mu_);
  credentials_.swap(loaded);
  return OkStatus();
}

std::shared_ptr<const TlsCredentials> TlsContext::credentials() const {
  absl::MutexLock lock(&mu_);
  return credentials_;
}

v1::CertificateExpiry TlsContext::expiry() const {
  return credentials()->expiry;
}

// The thread blocks all signals, because the programs expect theirs on particular threads.
void TlsContext::StartWatching(const std::string& loaded_stamp) {
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  Stamps stamps{loaded_stamp, "", ""};
  watcher_.Start("tls-watch", kWatchPeriod, [this, stamps]() mutable { ReloadIfChanged(stamps); });
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

// Files that were refused are tried again each time, since a certificate may become valid.
void TlsContext::ReloadIfChanged(Stamps& stamps) const {
  const std::string stamp = StampOf(files_);
  if (stamp == stamps.loaded) return;
  const std::shared_ptr<const TlsCredentials> before = credentials();
  const Status reloaded = Reload();
  if (reloaded.ok()) {
    const bool was_from_memory = std::exchange(stamps.loaded, stamp).empty();
    if (was_from_memory && credentials()->certificate.pem == before->certificate.pem) return;
    LOG_INFO("certificate reloaded file={} expires=\"{}\"", files_.certificate,
             CertificateTimeText(expiry().not_after()));
  } else if (stamp != stamps.refused) {
    stamps.refused = stamp;  // The files may be in the middle of being copied.
  } else if (stamp != stamps.logged) {
    stamps.logged = stamp;
    LOG_ERROR("certificate not reloaded, the previous one stays in use cause={}",
              reloaded.message());
  }
}

}  // namespace cairn
