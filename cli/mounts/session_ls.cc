#include <nlohmann/json.hpp>

#include "cli/connection/admin_client.h"
#include "cli/output/quantities.h"
#include "cli/verb.h"

namespace cairn {

namespace {

std::string VersionCell(const v1::SessionStatus& session) {
  if (session.version().empty()) return "?";
  return session.is_outdated() ? session.version() + " (old)" : session.version();
}

// Only the leader hears the mounts.
void PrintSessions(const v1::GetStatusResponse& status, bool led, const Console& console) {
  Table table({"SESSION", "HOST", "MOUNT POINT", "SINCE", "SILENT", "OPEN FILES", "LOCKS", "LEASES",
               "VERSION"});
  const auto heard = [led](std::string text) { return led ? std::move(text) : "?"; };
  for (const v1::SessionStatus& session : status.sessions()) {
    const bool quiet =
        led && std::chrono::milliseconds(session.silent_ms()) > timing::kSessionLife / 2;
    table.Add({std::to_string(session.session()), session.host(), session.mount_point(),
               LocalTime(session.opened().seconds()),
               heard(fmt::format("{:.1f} s", static_cast<double>(session.silent_ms()) / 1000)),
               heard(std::to_string(session.open_files())), std::to_string(session.locks()),
               heard(std::to_string(session.leases())), VersionCell(session)},
              quiet ? Colour::kWarning : Colour::kNone);
  }
  table.Print(console);
}

Json SessionsJson(const v1::GetStatusResponse& status, bool led) {
  Json sessions = Json::array();
  for (const v1::SessionStatus& session : status.sessions()) sessions.push_back(ToJson(session));
  return {{"from_leader", led}, {"sessions", sessions}};
}

Result<ExitCode> ListSessions(const ClusterOptions& options, const Console& console) {
  v1::GetStatusResponse status;
  ASSIGN_OR_RETURN(const bool led,
                   AskCluster(options, "GetStatus", v1::GetStatusRequest(), status));
  if (options.json) {
    PrintJson(SessionsJson(status, led), console);
  } else {
    PrintSessions(status, led, console);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddSessionLsVerb(CLI::App& session, Action& chosen) {
  CLI::App& verb = *session.add_subcommand("ls", "List client sessions, one per mount");
  auto options = std::make_shared<ClusterOptions>();
  AddClusterOptions(verb, *options);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ListSessions(*options, console); };
  });
}

}  // namespace cairn
