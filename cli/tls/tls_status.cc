#include <algorithm>

#include "cli/tls/certificates.h"
#include "cli/tls/tls_verbs.h"
#include "common/clock.h"

namespace cairn {

namespace {
struct TlsStatusOptions {
  std::string directory;
  bool json = false;
};

CertificateRow MarkInvalid(CertificateRow row, const std::string& problem) {
  row.state = "invalid";
  row.problem = problem;
  return row;
}

CertificateRow DescribeCertificate(const std::string& file, const X509* certificate) {
  const Result<CertificateIdentity> identity = IdentityOfCertificate(certificate);
  if (!identity) return MarkInvalid({file}, identity.error().message());
  const int64_t not_after = NotAfter(certificate);
  const int64_t left_seconds = not_after - SystemClock().WallNow().seconds;
  const CertificateRow row = MakeCertificateRow(
      file, *identity, not_after, left_seconds <= kExpiryWarningSeconds ? "expiring" : "valid");
  return left_seconds < 0 ? MarkInvalid(row, "it has expired") : row;
}

// Returns an empty text if the programs can work with the certificate NAME.crt.
std::string CertificateProblem(const std::string& name, const CertificateFile& own,
                               const std::string& key_file, const CertificateFile& ca) {
  const ChainVerdict verdict = VerifyChain(own, ca);
  if (!verdict.problem.empty()) return "it " + verdict.problem;
  // Ordinary users may look at the certificates although they cannot read the keys.
  const Result<KeyFile> key = LoadKeyFile(key_file, own);
  if (!key && key.error().code() != ErrorCode::kAccessDenied) return key.error().message();
  const Result<CertificateIdentity> identity = IdentityOfCertificate(own.first());
  if (identity && !MayActAs(identity->role, ParseCertificateRole(name).value_or(v1::ROLE_NONE))) {
    return "its role is not " + name;
  }
  return "";
}

CertificateRow InspectCertificate(const std::string& directory, const std::string& name,
                                  const CertificateFile& ca) {
  const TlsFiles files = CertificateFiles(directory, name);
  const Result<CertificateFile> own = LoadCertificateFile("certificate", files.certificate);
  if (!own) return MarkInvalid({files.certificate}, own.error().message());
  const CertificateRow row = DescribeCertificate(files.certificate, own->first());
  const std::string problem = CertificateProblem(name, *own, files.key, ca);
  return problem.empty() ? row : MarkInvalid(row, problem);
}

Result<ExitCode> ShowCertificates(const TlsStatusOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, ListCertificates(options.directory));
  ASSIGN_OR_RETURN(
      const CertificateFile ca,
      LoadCertificateFile("CA certificate", CertificateFiles(options.directory, "ca").ca));
  std::vector<CertificateRow> rows;
  for (const X509Pointer& authority : ca.certificates) {
    rows.push_back(DescribeCertificate(ca.path, authority.get()));
    rows.back().role = "ca";
  }
  for (const std::string& name : names) {
    rows.push_back(InspectCertificate(options.directory, name, ca));
  }
  PrintCertificates(rows, options.json, console);
  const auto usable = [](const CertificateRow& row) { return row.problem.empty(); };
  return std::all_of(rows.begin(), rows.end(), usable) ? ExitCode::kOk : ExitCode::kFailed;
}
}  // namespace

void AddTlsStatusVerb(CLI::App& tls, Action& chosen) {
  CLI::App& verb = *tls.add_subcommand(
      "status", "Validate this host's certificates and show their expiry dates");
  verb.footer(
      "Exits with 1 if a certificate is invalid. Certificates that expire within 28 days are shown "
      "as expiring. Keys are checked if they are readable.");
  auto options = std::make_shared<TlsStatusOptions>();
  AddTlsDirectoryOption(verb, "--tls-dir", options->directory);
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ShowCertificates(*options, console); };
  });
}

}  // namespace cairn
