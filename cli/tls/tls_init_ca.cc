#include "cli/tls/certificates.h"
#include "cli/tls/tls_verbs.h"
#include "common/hash.h"

namespace cairn {

namespace {
struct TlsInitCaOptions {
  std::string ca_directory;
  int days = kAuthorityDays;
  bool json = false;
};

Result<ExitCode> InitAuthority(const TlsInitCaOptions& options, const Console& console) {
  // The random part lets people tell the authorities of two clusters apart.
  const std::string name = "Cairn CA " + RandomHex(4);
  ASSIGN_OR_RETURN(const CertificateAuthority authority,
                   CertificateAuthority::Create(options.ca_directory, name, options.days));
  const TlsFiles files = CertificateFiles(options.ca_directory, "ca");
  const CertificateRow row{files.certificate, "ca", name, authority.not_after(), "created"};
  PrintCertificates({row}, options.json, console);
  if (!options.json) {
    console.out << "Keep " << files.key << " secret, and keep a copy: it signs all certificates.\n";
  }
  return ExitCode::kOk;
}
}  // namespace

void AddTlsInitCaVerb(CLI::App& tls, Action& chosen) {
  CLI::App& verb =
      *tls.add_subcommand("init-ca", "Create the cluster's certificate authority (CA)");
  verb.footer("Run this once, on one host. An existing CA is never replaced.");
  auto options = std::make_shared<TlsInitCaOptions>();
  AddCaDirectoryOption(verb, options->ca_directory);
  AddDaysOption(verb, options->days);
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return InitAuthority(*options, console); };
  });
}

}  // namespace cairn
