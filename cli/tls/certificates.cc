#include "cli/tls/certificates.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <span>

#include "absl/strings/ascii.h"
#include "common/clock.h"
#include "common/file.h"
#include "common/printable.h"

namespace cairn {

namespace {
constexpr long kClockSkewSeconds = 3600;
constexpr size_t kLongestCommonName = 64;  // RFC 5280, appendix A.1

using Bio = OpenSslPointer<BIO, BIO_free_all>;
using ExtensionPointer = OpenSslPointer<X509_EXTENSION, X509_EXTENSION_free>;

Status SslFailure(std::string_view what) {
  char reason[256];
  ERR_error_string_n(ERR_get_error(), reason, sizeof reason);
  return Status::Error(ErrorCode::kInternal, "{}: {}", what, reason);
}

Status WriteWithMode(const std::string& path, std::string_view contents, mode_t mode,
                     std::optional<KeyOwner> owner = std::nullopt) {
  const std::string aside = path + ".new";
  (void)::unlink(aside.c_str());
  const int descriptor = ::open(aside.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (descriptor < 0) return Status::FromErrno(errno, "create " + aside);
  const bool written = ::fchmod(descriptor, mode) == 0 &&
                       (!owner || ::fchown(descriptor, owner->user, owner->group) == 0) &&
                       ::write(descriptor, contents.data(), contents.size()) ==
                           static_cast<ssize_t>(contents.size()) &&
                       ::fsync(descriptor) == 0;
  const int error = errno;
  ::close(descriptor);
  Status stored =
      written ? PosixFiles().Rename(aside, path) : Status::FromErrno(error, "write " + aside);
  if (stored.ok()) return PosixFiles().SyncDirectory(std::filesystem::path(path).parent_path());
  (void)::unlink(aside.c_str());
  return stored;
}

// A directory that exists keeps its mode.
Status MakeDirectoryWithMode(const std::string& directory, mode_t mode) {
  if (PosixFiles().Exists(directory)) return OkStatus();
  RETURN_IF_ERROR(PosixFiles().MakeDirectory(directory));
  if (::chmod(directory.c_str(), mode) != 0) return Status::FromErrno(errno, "chmod " + directory);
  return OkStatus();
}

template <typename WritePem>
Result<std::string> ToPem(WritePem write) {
  Bio memory(BIO_new(BIO_s_mem()));
  if (!memory || write(memory.get()) != 1) return Fail(SslFailure("cannot write PEM"));
  char* data = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &data);
  return std::string(data, static_cast<size_t>(size));
}

Result<std::string> CertificatePem(X509* certificate) {
  return ToPem([certificate](BIO* out) { return PEM_write_bio_X509(out, certificate); });
}

Result<std::string> ChainPem(std::span<const X509Pointer> certificates) {
  std::string pem;
  for (const X509Pointer& certificate : certificates) {
    ASSIGN_OR_RETURN(const std::string one, CertificatePem(certificate.get()));
    pem += one;
  }
  return pem;
}

// The key first: a certificate on disk means that both are there.
Status Store(const TlsFiles& files, X509* certificate, EVP_PKEY* key,
             std::optional<KeyOwner> key_owner) {
  ASSIGN_OR_RETURN(const std::string key_pem, ToPem([key](BIO* out) {
                     return PEM_write_bio_PKCS8PrivateKey(out, key, nullptr, nullptr, 0, nullptr,
                                                          nullptr);
                   }));
  ASSIGN_OR_RETURN(const std::string certificate_pem, CertificatePem(certificate));
  RETURN_IF_ERROR(WriteWithMode(files.key, key_pem, 0600, key_owner));
  return WriteWithMode(files.certificate, certificate_pem, 0644);
}

bool AddExtension(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  ExtensionPointer extension(X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  return extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1;
}

bool SetSerial(X509* certificate) {
  unsigned char bytes[16];
  if (RAND_bytes(bytes, sizeof bytes) != 1) return false;
  bytes[0] = static_cast<unsigned char>((bytes[0] & 0x7f) | 0x40);  // positive, never zero
  BIGNUM* number = BN_bin2bn(bytes, sizeof bytes, nullptr);
  const bool set = number != nullptr &&
                   BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != nullptr;
  BN_free(number);
  return set;
}

bool SetValidity(X509* certificate, int days) {
  return X509_gmtime_adj(X509_getm_notBefore(certificate), -kClockSkewSeconds) != nullptr &&
         X509_time_adj_ex(X509_getm_notAfter(certificate), days, 0, nullptr) != nullptr;
}

// A version 3 certificate without issuer and signature.
Result<X509Pointer> Draft(EVP_PKEY* key, const std::string& common_name, int days) {
  X509Pointer certificate(X509_new());
  if (!certificate || X509_set_version(certificate.get(), 2) != 1 ||
      !SetSerial(certificate.get()) || !SetValidity(certificate.get(), days) ||
      X509_set_pubkey(certificate.get(), key) != 1 ||
      X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate.get()), "CN", MBSTRING_UTF8,
                                 reinterpret_cast<const unsigned char*>(common_name.c_str()), -1,
                                 -1, 0) != 1) {
    return Fail(SslFailure("cannot create a certificate for " + common_name));
  }
  return certificate;
}

bool IsIpAddress(const std::string& host) {
  in6_addr address{};
  return ::inet_pton(AF_INET, host.c_str(), &address) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), &address) == 1;
}

// Servers that know no roles recognise a metaserver by the beginning of its common name.
std::string CommonNameFor(const CertificateIdentity& identity) {
  if (identity.role == v1::ROLE_NONE) return identity.name;
  return fmt::format("{}-{}", CertificateRoleName(identity.role), identity.name)
      .substr(0, kLongestCommonName);
}

// Only metaservers get the name that gRPC clients expect, even if another host is called so.
std::string SubjectNames(const CertificateRequest& request) {
  std::vector<std::string> names;
  const v1::Role role = request.identity.role;
  if (role != v1::ROLE_NONE) names.push_back("URI:" + IdentityUri(request.identity));
  if (MayActAs(role, v1::ROLE_METASERVER)) {
    names.push_back(std::string("DNS:") + kMetaserverDnsName);
  }
  for (std::string host : request.hosts) {
    if (host.ends_with('.')) host.pop_back();
    if (absl::AsciiStrToLower(host) == kMetaserverDnsName) continue;
    names.push_back((IsIpAddress(host) ? "IP:" : "DNS:") + host);
  }
  return fmt::format("{}", fmt::join(names, ","));
}

std::vector<std::string> NamesOfThisHost() {
  std::vector<std::string> names = {"localhost", "127.0.0.1", "::1"};
  char host[256] = {};
  if (::gethostname(host, sizeof host - 1) == 0 && host != names[0] &&
      CheckCertificateHost(host).ok()) {
    names.emplace_back(host);
  }
  return names;
}

bool SignAsAuthority(X509* certificate, EVP_PKEY* key) {
  return X509_set_issuer_name(certificate, X509_get_subject_name(certificate)) == 1 &&
         AddExtension(certificate, certificate, NID_basic_constraints, "critical,CA:TRUE") &&
         AddExtension(certificate, certificate, NID_key_usage, "critical,keyCertSign,cRLSign") &&
         AddExtension(certificate, certificate, NID_subject_key_identifier, "hash") &&
         X509_sign(certificate, key, EVP_sha256()) > 0;
}

// Without a digest OpenSSL takes the one that suits the key, which is SHA-256 for EC and RSA.
bool SignBy(X509* issuer, EVP_PKEY* issuer_key, const CertificateRequest& request,
            X509* certificate) {
  const bool serves = request.identity.role == v1::ROLE_NONE || IsServerRole(request.identity.role);
  return X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1 &&
         AddExtension(certificate, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
         AddExtension(certificate, issuer, NID_key_usage, "critical,digitalSignature") &&
         AddExtension(certificate, issuer, NID_ext_key_usage,
                      serves ? "serverAuth,clientAuth" : "clientAuth") &&
         AddExtension(certificate, issuer, NID_authority_key_identifier, "keyid") &&
         AddExtension(certificate, issuer, NID_subject_alt_name, SubjectNames(request)) &&
         X509_sign(certificate, issuer_key, /*md=*/nullptr) > 0;
}
}  // namespace

Result<std::vector<std::string>> ListCertificates(const std::string& directory) {
  const Result<std::vector<std::string>> files = PosixFiles().List(directory);
  if (!files && files.error().code() == ErrorCode::kNotFound) {
    return Fail(ErrorCode::kNotFound,
                "{} does not exist; create certificates with 'cairn tls issue'", directory);
  }
  RETURN_IF_ERROR(files);
  std::vector<std::string> names;
  for (const std::string& file : *files) {
    if (!file.ends_with(".crt") || file == "ca.crt") continue;
    names.push_back(file.substr(0, file.rfind('.')));
  }
  return names;
}

Status CheckCertificateHost(const std::string& host) {
  const auto allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_';
  };
  const bool is_name = !host.empty() && host.size() <= 253 && host[0] != '.' &&
                       host.find("..") == std::string::npos &&
                       std::all_of(host.begin(), host.end(), allowed);
  if (is_name || IsIpAddress(host)) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "\"{}\" is neither a host name nor an IP address; specify one per --host",
                       Printable(host));
}

Result<CertificateAuthority> CertificateAuthority::Create(const std::string& directory,
                                                          const std::string& common_name,
                                                          int days) {
  const TlsFiles files = CertificateFiles(directory, "ca");
  for (const std::string& path : {files.key, files.certificate}) {
    if (!PosixFiles().Exists(path)) continue;
    return Fail(ErrorCode::kExists,
                "{} already exists; continue with 'cairn tls issue', or choose another --ca-dir",
                path);
  }
  RETURN_IF_ERROR(MakeDirectoryWithMode(directory, 0700));
  const PrivateKeyPointer key(EVP_EC_gen("P-256"));
  if (!key) return Fail(SslFailure("cannot generate a key"));
  ASSIGN_OR_RETURN(const X509Pointer certificate, Draft(key.get(), common_name, days));
  if (!SignAsAuthority(certificate.get(), key.get())) {
    return Fail(SslFailure("cannot sign " + common_name));
  }
  RETURN_IF_ERROR(Store(files, certificate.get(), key.get(), std::nullopt));
  return Load(directory);
}

Result<CertificateAuthority> CertificateAuthority::Load(const std::string& directory) {
  const TlsFiles files = CertificateFiles(directory, "ca");
  Result<CertificateFile> certificate = LoadCertificateFile("CA certificate", files.certificate);
  if (!certificate && certificate.error().code() == ErrorCode::kNotFound) {
    return Fail(ErrorCode::kNotFound,
                "{} has no certificate authority; run this on the CA host, use --ca-dir, or create "
                "a CA for a new cluster with 'cairn tls init-ca'",
                directory);
  }
  CertificateAuthority authority;
  ASSIGN_OR_RETURN(authority.certificate_, std::move(certificate));
  ASSIGN_OR_RETURN(authority.key_, LoadKeyFile(files.key, authority.certificate_));
  if (X509_check_ca(authority.certificate_.first()) == 0) {
    return Fail(ErrorCode::kInvalidArgument, "{} is not a CA certificate", files.certificate);
  }
  if (authority.not_after() < SystemClock().WallNow().seconds) {
    return Fail(ErrorCode::kInvalidArgument,
                "the CA certificate {} expired on {}; create a new CA with 'cairn tls init-ca'",
                files.certificate, CertificateTimeText(authority.not_after()));
  }
  return authority;
}

Result<int64_t> CertificateAuthority::Issue(const CertificateRequest& request,
                                            const TlsFiles& files) const {
  const PrivateKeyPointer key(EVP_EC_gen("P-256"));
  if (!key) return Fail(SslFailure("cannot generate a key"));
  ASSIGN_OR_RETURN(const X509Pointer certificate,
                   Draft(key.get(), CommonNameFor(request.identity), request.days));
  if (!SignBy(certificate_.first(), key_.key.get(), request, certificate.get())) {
    return Fail(SslFailure("cannot sign " + files.certificate));
  }
  RETURN_IF_ERROR(Store(files, certificate.get(), key.get(), request.key_owner));
  return NotAfter(certificate.get());
}

Result<int64_t> CertificateAuthority::Renew(const CertificateFile& old, int days) const {
  // The new file is readable by everybody and holds only certificates.
  if (old.pem.find("PRIVATE KEY") != std::string::npos) {
    return Fail(ErrorCode::kInvalidArgument,
                "{} also contains a private key; move the key to a separate file", old.path);
  }
  const X509Pointer renewed(X509_dup(old.first()));
  if (!renewed || !SetSerial(renewed.get()) || !SetValidity(renewed.get(), days) ||
      X509_sign(renewed.get(), key_.key.get(), /*md=*/nullptr) <= 0) {
    return Fail(SslFailure("cannot sign " + old.path));
  }
  ASSIGN_OR_RETURN(std::string pem, CertificatePem(renewed.get()));
  ASSIGN_OR_RETURN(const std::string intermediates,
                   ChainPem(std::span(old.certificates).subspan(1)));
  RETURN_IF_ERROR(WriteWithMode(old.path, pem + intermediates, 0644));
  return NotAfter(renewed.get());
}

Status CertificateAuthority::CopyTo(const std::string& directory) const {
  ASSIGN_OR_RETURN(const std::string pem, ChainPem(certificate_.certificates));
  RETURN_IF_ERROR(MakeDirectoryWithMode(directory, 0755));
  return WriteWithMode(CertificateFiles(directory, "ca").ca, pem, 0644);
}

bool CertificateAuthority::HasSigned(const CertificateFile& file) const {
  const bool verified = X509_verify(file.first(), key_.key.get()) == 1;
  ERR_clear_error();
  return verified;
}

bool CertificateAuthority::IsAmong(const CertificateFile& trusted) const {
  const auto is_this = [this](const X509Pointer& one) {
    return X509_cmp(one.get(), certificate_.first()) == 0;
  };
  return std::any_of(trusted.certificates.begin(), trusted.certificates.end(), is_this);
}

Status EnsureAuthority(const std::string& directory, const std::string& common_name) {
  const TlsFiles files = CertificateFiles(directory, "ca");
  if (PosixFiles().Exists(files.certificate) && PosixFiles().Exists(files.key)) return OkStatus();
  // An interrupted attempt may have left one of the two.
  (void)::unlink(files.certificate.c_str());
  (void)::unlink(files.key.c_str());
  return internal::StatusOf(CertificateAuthority::Create(directory, common_name, kAuthorityDays));
}

Result<TlsFiles> EnsureCertificate(const std::string& directory, const std::string& name,
                                   const std::string& holder, v1::Role role) {
  TlsFiles files = CertificateFiles(directory, name);
  if (PosixFiles().Exists(files.certificate) && PosixFiles().Exists(files.key)) return files;
  ASSIGN_OR_RETURN(const CertificateAuthority authority, CertificateAuthority::Load(directory));
  RETURN_IF_ERROR(authority.Issue({{role, holder}, NamesOfThisHost()}, files));
  return files;
}

}  // namespace cairn
