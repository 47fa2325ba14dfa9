#include "cli/tls/certificates.h"
#include "cli/tls/tls_verbs.h"

namespace cairn {

namespace {
struct TlsRenewOptions {
  std::string directory;
  std::string ca_directory;
  int days = kCertificateDays;
  bool json = false;
};

// All are checked before the first is replaced.
Result<std::vector<CertificateFile>> LoadRenewable(const TlsRenewOptions& options,
                                                   const CertificateAuthority& authority) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, ListCertificates(options.directory));
  if (names.empty()) {
    return Fail(ErrorCode::kNotFound,
                "{} has no certificate to renew; create one with 'cairn tls issue'",
                options.directory);
  }
  std::vector<CertificateFile> files;
  for (const std::string& name : names) {
    const std::string path = CertificateFiles(options.directory, name).certificate;
    ASSIGN_OR_RETURN(CertificateFile file, LoadCertificateFile("certificate", path));
    if (!authority.HasSigned(file)) {
      return Fail(ErrorCode::kWrongCluster,
                  "{} is not signed by the CA in {}, so nothing was renewed; check --ca-dir, or "
                  "replace it with 'cairn tls issue --force'",
                  path, options.ca_directory);
    }
    if (const auto identity = IdentityOfCertificate(file.first()); !identity) {
      return Fail(ErrorCode::kInvalidArgument, "{}: {}", path, identity.error().message());
    }
    files.push_back(std::move(file));
  }
  return files;
}

Result<ExitCode> RenewCertificates(const TlsRenewOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const CertificateAuthority authority,
                   CertificateAuthority::Load(options.ca_directory));
  ASSIGN_OR_RETURN(const std::vector<CertificateFile> files, LoadRenewable(options, authority));
  std::vector<CertificateRow> rows;
  for (const CertificateFile& file : files) {
    ASSIGN_OR_RETURN(const CertificateIdentity identity, IdentityOfCertificate(file.first()));
    ASSIGN_OR_RETURN(const int64_t not_after, authority.Renew(file, options.days));
    rows.push_back(MakeCertificateRow(file.path, identity, not_after, "renewed"));
  }
  PrintCertificates(rows, options.json, console);
  WarnIfAuthorityEndsFirst(rows, authority.not_after(), console);
  return ExitCode::kOk;
}
}  // namespace

void AddTlsRenewVerb(CLI::App& tls, Action& chosen) {
  CLI::App& verb = *tls.add_subcommand("renew", "Renew all certificates in a directory");
  verb.footer(
      "Keys, roles and names are unchanged. Running servers and mounts reload the files "
      "automatically. For another host, copy its .crt files to the CA host, renew them there and "
      "copy them back. ca.crt is not renewed: an expiring CA must be replaced.");
  auto options = std::make_shared<TlsRenewOptions>();
  AddTlsDirectoryOption(verb, "--tls-dir", options->directory);
  AddCaDirectoryOption(verb, options->ca_directory);
  AddDaysOption(verb, options->days);
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RenewCertificates(*options, console); };
  });
}

}  // namespace cairn
