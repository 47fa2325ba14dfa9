#include "cli/tls/tls_verbs.h"

#include <nlohmann/json.hpp>

#include "cli/usage.h"
#include "common/printable.h"
#include "rpc/certificate.h"

namespace cairn {

namespace {
constexpr int kMostCertificateDays = 36500;

// An unset shell variable must not put keys into the root directory.
std::string RefuseEmptyDirectory(const std::string& directory) {
  return directory.empty() ? "the directory name is empty" : "";
}

Json CertificatesJson(const std::vector<CertificateRow>& rows) {
  Json list = Json::array();
  for (const CertificateRow& row : rows) {
    list.push_back({{"file", Printable(row.file)},
                    {"role", row.role},
                    {"name", row.name},
                    {"not_after", row.not_after},
                    {"state", row.state},
                    {"problem", Printable(row.problem)}});
  }
  return list;
}

Colour CertificateColour(const CertificateRow& row) {
  if (!row.problem.empty()) return Colour::kBad;
  return row.state == "expiring" ? Colour::kWarning : Colour::kNone;
}
}  // namespace

void AddCaDirectoryOption(CLI::App& verb, std::string& directory) {
  directory = "/etc/cairn/ca";
  verb.add_option("--ca-dir", directory, "Directory containing ca.crt and ca.key")
      ->check(RefuseEmptyDirectory)
      ->capture_default_str();
}

void AddTlsDirectoryOption(CLI::App& verb, const std::string& flag, std::string& directory) {
  directory = "/etc/cairn/tls";
  verb.add_option(flag, directory, "Directory for a host's ca.crt, ROLE.crt and ROLE.key")
      ->check(RefuseEmptyDirectory)
      ->capture_default_str();
}

void AddDaysOption(CLI::App& verb, int& days) {
  verb.add_option("--days", days, "Validity period in days")
      ->transform(DurationAsNumber(std::chrono::days(1)))
      ->check(CLI::Range(1, kMostCertificateDays))
      ->capture_default_str();
}

CertificateRow MakeCertificateRow(const std::string& file, const CertificateIdentity& identity,
                                  int64_t not_after, const std::string& state) {
  return {file, std::string(CertificateRoleName(identity.role)), Printable(identity.name),
          not_after, state};
}

void PrintCertificates(const std::vector<CertificateRow>& rows, bool json, const Console& console) {
  if (json) {
    PrintJson(CertificatesJson(rows), console);
    return;
  }
  Table table({"FILE", "ROLE", "NAME", "EXPIRES", "STATE"});
  for (const CertificateRow& row : rows) {
    table.Add(
        {row.file, row.role, row.name, row.not_after == 0 ? "" : CertificateTimeText(row.not_after),
         row.problem.empty() ? row.state : row.state + ": " + row.problem},
        CertificateColour(row));
  }
  table.Print(console);
}

void WarnIfAuthorityEndsFirst(const std::vector<CertificateRow>& rows, int64_t authority_not_after,
                              const Console& console) {
  if (rows.empty() || rows.front().not_after <= authority_not_after) return;
  console.err << "cairn: warning: the CA expires earlier, on "
              << CertificateTimeText(authority_not_after)
              << ", which invalidates its certificates; replace it before then\n";
}

void AddTlsVerbs(CLI::App& app, Action& chosen) {
  CLI::App& tls =
      *app.add_subcommand("tls", "Manage the certificate authority and TLS certificates");
  tls.require_subcommand(1);
  AddTlsInitCaVerb(tls, chosen);
  AddTlsIssueVerb(tls, chosen);
  AddTlsStatusVerb(tls, chosen);
  AddTlsRenewVerb(tls, chosen);
}

}  // namespace cairn
