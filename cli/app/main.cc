// cairn: the command line.
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>

#include "cli/app/app.h"
#include "cli/mounts/umount_helper.h"

namespace {
void Interrupted(int) {
  _exit(static_cast<int>(cairn::ExitCode::kInterrupted));
}

void Terminated(int number) {
  _exit(128 + number);
}
}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGINT, Interrupted);
  // Process 1, as in a container, ignores the signals that it does not handle.
  if (::getpid() == 1) {
    for (const int number : {SIGHUP, SIGQUIT, SIGTERM}) std::signal(number, Terminated);
  }
  // What gRPC has to say about a server that is down, we say in one line.
  ::setenv("GRPC_VERBOSITY", "NONE", /*overwrite=*/0);
  const cairn::Console console{std::cout, std::cerr, ::isatty(STDOUT_FILENO) == 1,
                               ::isatty(STDERR_FILENO) == 1};
  std::vector<std::string> arguments(argv + 1, argv + argc);
  if (std::filesystem::path(argv[0]).filename() == "umount.fuse.cairn") {
    if (cairn::IsForUmount8(arguments)) {
      cairn::RunUmount8(arguments);
      std::cerr << "cannot execute umount\n";
      return 1;
    }
    arguments = cairn::FromUmount8(arguments);
  }
  return static_cast<int>(cairn::RunCairn(std::move(arguments), console));
}
