#include <csignal>

#include "cli/dev/dev_member_options.h"
#include "cli/dev/servers.h"

namespace cairn {

namespace {
void AddSignalVerb(CLI::App& dev, Action& chosen, const char* name, const char* description,
                   int signal, const char* outcome) {
  CLI::App& verb = *dev.add_subcommand(name, description);
  auto options = std::make_shared<MemberOptions>();
  options->AddTo(verb);
  verb.callback([&chosen, options, signal, outcome] {
    chosen = [options, signal, outcome](const Console& console) -> Result<ExitCode> {
      ASSIGN_OR_RETURN(const DevCluster cluster, options->OpenCluster());
      ASSIGN_OR_RETURN(const DevMember member, options->Find(cluster));
      RETURN_IF_ERROR(SignalMember(cluster, member, signal));
      options->Tell(cluster, member, outcome, console);
      return ExitCode::kOk;
    };
  });
}
}  // namespace

void AddDevSignalVerbs(CLI::App& dev, Action& chosen) {
  AddSignalVerb(dev, chosen, "kill", "Kill a process (SIGKILL)", SIGKILL, "killed");
  AddSignalVerb(dev, chosen, "pause", "Suspend a process (SIGSTOP)", SIGSTOP, "paused");
  AddSignalVerb(dev, chosen, "resume", "Resume a paused process (SIGCONT)", SIGCONT, "running");
}

}  // namespace cairn
