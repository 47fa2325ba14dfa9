// What the verbs of `cairn tls` share. They work on local files and need no cluster.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/verb.h"
#include "rpc/roles.h"

namespace cairn {

// These set the default and declare the option.
void AddCaDirectoryOption(CLI::App& verb, std::string& directory);
void AddTlsDirectoryOption(CLI::App& verb, const std::string& flag, std::string& directory);
// The default is the value that `days` has.
void AddDaysOption(CLI::App& verb, int& days);

// One line of what these verbs print.
struct CertificateRow {
  std::string file;
  std::string role{};  // This is "ca" for an authority, and empty if the file does not parse.
  std::string name{};
  int64_t not_after = 0;
  std::string state{};  // created, issued, renewed, valid, expiring or invalid
  std::string problem{};
};
CertificateRow MakeCertificateRow(const std::string& file, const CertificateIdentity& identity,
                                  int64_t not_after, const std::string& state);
void PrintCertificates(const std::vector<CertificateRow>& rows, bool json, const Console& console);
void WarnIfAuthorityEndsFirst(const std::vector<CertificateRow>& rows, int64_t authority_not_after,
                              const Console& console);

void AddTlsInitCaVerb(CLI::App& tls, Action& chosen);
void AddTlsIssueVerb(CLI::App& tls, Action& chosen);
void AddTlsStatusVerb(CLI::App& tls, Action& chosen);
void AddTlsRenewVerb(CLI::App& tls, Action& chosen);

}  // namespace cairn
