#include "rpc/certificate.h"

#include <fmt/chrono.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <ctime>

#include "common/file.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr off_t kLargestPemBytes = off_t{16} << 20;

Result<std::string> LoadPemText(std::string_view what, const std::string& path) {
  struct stat attributes{};
  if (::stat(path.c_str(), &attributes) != 0) {
    const int error = errno;
    if (error == ENOENT) return Fail(ErrorCode::kNotFound, "{} {} does not exist", what, path);
    return Fail(Status::FromErrno(error, fmt::format("cannot load {} {}", what, path)));
  }
  if (!S_ISREG(attributes.st_mode) || attributes.st_size > kLargestPemBytes) {
    return Fail(ErrorCode::kInvalidArgument,
                "cannot load {} {}: it is not a regular file of at most 16 MiB", what, path);
  }
  Result<std::string> text = LoadFile(PosixFiles(), path);
  if (!text) return Fail(text.error().code(), "cannot load {}: {}", what, text.error().message());
  return text;
}

OpenSslPointer<BIO, BIO_free_all> PemReader(const std::string& pem) {
  OpenSslPointer<BIO, BIO_free_all> reader(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  CAIRN_CHECK(reader != nullptr);
  return reader;
}

// Without this callback OpenSSL would wait for a passphrase from the terminal.
int NoPassphrase(char*, int, int, void*) {
  return -1;
}

std::string CommonNameOf(X509_NAME* name) {
  std::array<char, 256> text{};
  const int length =
      X509_NAME_get_text_by_NID(name, NID_commonName, text.data(), static_cast<int>(text.size()));
  return length > 0 ? std::string(text.data(), static_cast<size_t>(length)) : std::string();
}

int64_t UnixSecondsOf(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? ::timegm(&parts) : 0;
}

std::string VerificationProblem(X509_STORE_CTX* verification, const std::string& ca_file) {
  const X509* failed = X509_STORE_CTX_get_current_cert(verification);
  const std::string whose = X509_STORE_CTX_get_error_depth(verification) == 0
                                ? ""
                                : fmt::format("depends on a CA certificate ({}) that ", ca_file);
  switch (const int error = X509_STORE_CTX_get_error(verification)) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return fmt::format("{}expired on {}", whose, CertificateTimeText(NotAfter(failed)));
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return fmt::format("{}is not valid before {} (check the clocks)", whose,
                         CertificateTimeText(UnixSecondsOf(X509_get0_notBefore(failed))));
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return fmt::format("is not signed by the CA in {}", ca_file);
    case X509_V_ERR_INVALID_PURPOSE:
      return "has the wrong role or key usage for its side of the connection";
    default:
      return fmt::format("cannot be verified with {}: {}", ca_file,
                         X509_verify_cert_error_string(error));
  }
}

void FreeCertificateStack(STACK_OF(X509) * stack) {
  sk_X509_free(stack);
}

}  // namespace

std::string TakeOpenSslReason() {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown reason";
}

Result<CertificateFile> LoadCertificateFile(std::string_view what, const std::string& path,
                                            const std::string* pem) {
  CertificateFile file;
  file.path = path;
  ASSIGN_OR_RETURN(file.pem, pem != nullptr ? *pem : LoadPemText(what, path));
  const auto reader = PemReader(file.pem);
  ERR_clear_error();
  while (X509* next = PEM_read_bio_X509_AUX(reader.get(), nullptr, NoPassphrase, nullptr)) {
    file.certificates.emplace_back(next);
  }
  const bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const std::string reason = TakeOpenSslReason();
  if (at_end && !file.certificates.empty()) return file;
  return Fail(ErrorCode::kInvalidArgument,
              "cannot load {} {}: it is not a complete PEM certificate ({})", what, path, reason);
}

Result<KeyFile> LoadKeyFile(const std::string& path, const CertificateFile& certificate,
                            const std::string* pem) {
  KeyFile file;
  ASSIGN_OR_RETURN(file.pem, pem != nullptr ? *pem : LoadPemText("private key", path));
  file.key.reset(
      PEM_read_bio_PrivateKey(PemReader(file.pem).get(), nullptr, NoPassphrase, nullptr));
  const bool matches = file.key && X509_check_private_key(certificate.first(), file.key.get()) == 1;
  ERR_clear_error();
  if (matches) return file;
  return Fail(ErrorCode::kInvalidArgument, "cannot load private key {}: {}", path,
              file.key ? "it does not belong to the certificate " + certificate.path
                       : "it is not a complete PEM key without a passphrase");
}

Result<CertificateIdentity> IdentityOfCertificate(const X509* certificate) {
  const OpenSslPointer<GENERAL_NAMES, GENERAL_NAMES_free> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> uris;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    const ASN1_IA5STRING* uri = name->d.uniformResourceIdentifier;
    uris.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(uri)),
                      static_cast<size_t>(ASN1_STRING_length(uri)));
  }
  return ParseCertificateIdentity(CommonNameOf(X509_get_subject_name(certificate)), uris);
}

bool HasMetaserverDnsName(X509* certificate) {
  return X509_check_host(certificate, kMetaserverDnsName, 0, 0, nullptr) == 1;
}

int64_t NotAfter(const X509* certificate) {
  return UnixSecondsOf(X509_get0_notAfter(certificate));
}

std::string CertificateTimeText(int64_t seconds) {
  const std::time_t time = seconds;
  std::tm parts{};
  if (::gmtime_r(&time, &parts) == nullptr) return "an invalid date";
  return fmt::format("{:%Y-%m-%d %H:%M} UTC", parts);
}

ChainVerdict VerifyChain(const CertificateFile& own, const CertificateFile& ca) {
  const OpenSslPointer<X509_STORE, X509_STORE_free> trusted(X509_STORE_new());
  const OpenSslPointer<STACK_OF(X509), FreeCertificateStack> sent(sk_X509_new_null());
  const OpenSslPointer<X509_STORE_CTX, X509_STORE_CTX_free> verification(X509_STORE_CTX_new());
  CAIRN_CHECK(trusted && sent && verification);
  for (const X509Pointer& one : ca.certificates) X509_STORE_add_cert(trusted.get(), one.get());
  for (const X509Pointer& one : own.certificates) sk_X509_push(sent.get(), one.get());
  CAIRN_CHECK(X509_STORE_CTX_init(verification.get(), trusted.get(), own.first(), sent.get()) == 1);

  ChainVerdict verdict;
  if (X509_verify_cert(verification.get()) != 1) {
    verdict.problem = VerificationProblem(verification.get(), ca.path);
  }
  ERR_clear_error();
  verdict.not_after = NotAfter(own.first());
  const STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(verification.get());
  for (int i = 1; i < sk_X509_num(chain); ++i) {
    const int64_t not_after = NotAfter(sk_X509_value(chain, i));
    if (not_after >= verdict.not_after) continue;
    verdict.not_after = not_after;
    verdict.ca_expires_first = i >= X509_STORE_CTX_get_num_untrusted(verification.get());
  }
  return verdict;
}

std::string DescribePeerFailure(X509_STORE_CTX* verification, const std::string& ca_file) {
  const X509* peer = X509_STORE_CTX_get0_cert(verification);
  return fmt::format("the peer's certificate \"{}\" {}",
                     Printable(CommonNameOf(X509_get_subject_name(peer))),
                     VerificationProblem(verification, ca_file));
}

}  // namespace cairn
