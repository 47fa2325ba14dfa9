// TLS 1.3 with certificates on both sides, from the cluster's own CA. Any certificate that CA
// signed is accepted; rpc/rights.h decides what its holder may call.
#pragma once

#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "cairn/v1/hello.pb.h"
#include "common/periodic_thread.h"
#include "common/status.h"

namespace cairn {

struct TlsCredentials;

struct TlsFiles {
  std::string ca;           // PEM
  std::string certificate;  // PEM
  std::string key;          // PEM
  bool empty() const { return ca.empty(); }
};

struct TlsContents {
  std::string ca;
  std::string certificate;
  std::string key;
};

// Holds the credentials that new connections are made with. Thread-safe.
class TlsContext {
 public:
  // Reads the files once. Errors name the file and the reason; a key that does not belong to the
  // certificate is refused here.
  static Result<std::shared_ptr<const TlsContext>> Load(const TlsFiles& files);
  // Also starts a thread that reloads the files within a second of a change. `use` is the role that
  // the process works in; a server gets kPermission for a certificate of another role. One that is
  // not valid now is only logged, since a new file or a corrected clock mends that.
  // With `contents`, only that thread touches the files.
  static Result<std::shared_ptr<const TlsContext>> LoadAndWatch(const TlsFiles& files,
                                                                v1::Role use,
                                                                const TlsContents* contents = {});
  ~TlsContext();

  // Reads the files again. If they are incomplete, or peers would refuse them, the error says why
  // and the present credentials stay in use.
  Status Reload() const;

  std::shared_ptr<const TlsCredentials> credentials() const;
  v1::CertificateExpiry expiry() const;
  const TlsFiles& files() const { return files_; }

 private:
  TlsContext(TlsFiles files, v1::Role use, std::shared_ptr<const TlsCredentials> credentials);
  void StartWatching(const std::string& loaded_stamp);
  // The states of the files when they were last loaded, refused, and logged as refused.
  struct Stamps {
    std::string loaded, refused, logged;
  };
  void ReloadIfChanged(Stamps& stamps) const;

  const TlsFiles files_;
  const v1::Role use_;
  mutable absl::Mutex mu_;
  mutable std::shared_ptr<const TlsCredentials> credentials_ ABSL_GUARDED_BY(mu_);
  PeriodicThread watcher_;
};

}  // namespace cairn
