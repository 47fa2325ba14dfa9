#include <pwd.h>
#include <unistd.h>

#include <array>
#include <set>

#include "absl/strings/str_split.h"
#include "cli/tls/certificates.h"
#include "cli/tls/tls_verbs.h"
#include "common/file.h"

namespace cairn {

namespace {
struct TlsIssueOptions {
  std::string roles;
  std::string name;
  std::vector<std::string> hosts;
  std::string ca_directory;
  std::string out;
  int days = kCertificateDays;
  bool force = false;
  bool json = false;
};

Result<std::set<v1::Role>> ParseRoleList(const std::string& list) {
  const std::vector<std::string> words = absl::StrSplit(list, ',');
  std::set<v1::Role> roles;
  for (const std::string& word : words) {
    ASSIGN_OR_RETURN(const v1::Role role, ParseCertificateRole(word));
    roles.insert(role);
  }
  return roles;
}

// Installed servers run as the user cairn. Only root can give a file away.
std::optional<KeyOwner> ServerKeyOwner() {
  if (::geteuid() != 0) return std::nullopt;
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 16384> strings{};
  (void)::getpwnam_r("cairn", &entry, strings.data(), strings.size(), &found);
  if (found == nullptr) return std::nullopt;
  return KeyOwner{entry.pw_uid, entry.pw_gid};
}

TlsFiles IssuedFiles(const TlsIssueOptions& options, v1::Role role) {
  return CertificateFiles(options.out, std::string(CertificateRoleName(role)));
}

Status CheckNothingIsReplaced(const TlsFiles& files) {
  for (const std::string& path : {files.certificate, files.key}) {
    if (!PosixFiles().Exists(path)) continue;
    return Status::Error(ErrorCode::kExists,
                         "{} exists; use --out DIR for another host, 'cairn tls renew' to extend "
                         "it, or --force to replace it",
                         path);
  }
  return OkStatus();
}

// A ca.crt that lists this authority is kept: it lists two while an authority is being replaced.
Status InstallAuthority(const CertificateAuthority& authority, const TlsIssueOptions& options) {
  const TlsFiles files = CertificateFiles(options.out, "ca");
  if (!PosixFiles().Exists(files.ca)) return authority.CopyTo(options.out);
  const Result<CertificateFile> trusted = LoadCertificateFile("CA certificate", files.ca);
  if (trusted && authority.IsAmong(*trusted)) return OkStatus();
  if (PosixFiles().Exists(files.key)) {
    return Status::Error(ErrorCode::kExists,
                         "{} contains a different CA and its key; choose another --out or --ca-dir",
                         options.out);
  }
  if (options.force) return authority.CopyTo(options.out);
  return Status::Error(
      ErrorCode::kExists,
      "{} does not match the CA in {}; check --ca-dir, or use --force to replace it", files.ca,
      options.ca_directory);
}

Result<ExitCode> IssueCertificates(const TlsIssueOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::set<v1::Role> roles, ParseRoleList(options.roles));
  RETURN_IF_ERROR(CheckIdentityName(options.name));
  for (const std::string& host : options.hosts) RETURN_IF_ERROR(CheckCertificateHost(host));
  ASSIGN_OR_RETURN(const CertificateAuthority authority,
                   CertificateAuthority::Load(options.ca_directory));
  for (const v1::Role role : roles) {
    if (!options.force) RETURN_IF_ERROR(CheckNothingIsReplaced(IssuedFiles(options, role)));
  }
  RETURN_IF_ERROR(InstallAuthority(authority, options));
  std::vector<CertificateRow> rows;
  for (const v1::Role role : roles) {
    CertificateRequest request{{role, options.name}, options.hosts, options.days};
    if (IsServerRole(role)) request.key_owner = ServerKeyOwner();
    const TlsFiles files = IssuedFiles(options, role);
    ASSIGN_OR_RETURN(const int64_t not_after, authority.Issue(request, files));
    rows.push_back(MakeCertificateRow(files.certificate, request.identity, not_after, "issued"));
  }
  PrintCertificates(rows, options.json, console);
  WarnIfAuthorityEndsFirst(rows, authority.not_after(), console);
  return ExitCode::kOk;
}
}  // namespace

void AddTlsIssueVerb(CLI::App& tls, Action& chosen) {
  CLI::App& verb = *tls.add_subcommand("issue", "Issue a key and a certificate for each role");
  verb.footer(
      "Writes ca.crt, ROLE.crt and ROLE.key. For another host, use --out and copy the files to "
      "/etc/cairn/tls on that host. Server keys are owned by the user cairn, if it exists.");
  auto options = std::make_shared<TlsIssueOptions>();
  verb.add_option("role", options->roles,
                  "One or more of metaserver, chunkserver, client and admin (comma-separated)")
      ->required();
  verb.add_option("name", options->name, "Certificate name, such as a host or user name")
      ->required();
  verb.add_option("--host", options->hosts,
                  "DNS name or IP address, for other tools that check it; may be repeated")
      ->allow_extra_args(false);
  AddCaDirectoryOption(verb, options->ca_directory);
  AddTlsDirectoryOption(verb, "--out", options->out);
  AddDaysOption(verb, options->days);
  verb.add_flag("--force", options->force, "Overwrite existing files");
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return IssueCertificates(*options, console); };
  });
}

}  // namespace cairn
