#include "cli/output/watch.h"

#include <nlohmann/json.hpp>
#include <sstream>
#include <string>

#include "cli/output/interruption.h"

namespace cairn {

Result<ExitCode> Watch(const WatchOptions& options, const Console& console,
                       const std::function<Status(const Console&)>& draw) {
  const bool redraw = console.colour && !options.json;
  const Interruption interruption;
  do {
    std::ostringstream picture;
    if (const Status drawn = draw(Console{picture, console.err, console.colour}); !drawn.ok()) {
      if (options.is_fatal != nullptr && options.is_fatal(drawn.code())) return Fail(drawn);
      const std::string& why = drawn.message();
      picture << (options.json ? JsonText({{"error", why}}) : "cairn: " + why) << "\n";
    }
    console.out << (redraw ? "\x1b[H\x1b[J" : "") << picture.str()
                << (redraw || options.json ? "" : "\n") << std::flush;
    if (!console.out.good()) return ExitCode::kFailed;
  } while (!interruption.Rest(options.interval));
  return ExitCode::kInterrupted;
}

}  // namespace cairn
