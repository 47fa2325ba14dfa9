// `cairn feed` shows how far back the change feed reaches, and sets how much of it is kept.
#include <optional>

#include "cli/connection/admin_client.h"
#include "cli/verb.h"
#include "common/units.h"

namespace cairn {
namespace {

struct FeedOptions {
  ClusterOptions cluster;
  std::optional<std::string> keep;
};

Result<v1::FeedStatus> AskForFeed(const FeedOptions& options) {
  v1::SetFeedRequest set;
  if (options.keep && *options.keep != "default") {
    ASSIGN_OR_RETURN(const uint64_t bytes, ParseSize(*options.keep));
    if (bytes == 0) return Fail(ErrorCode::kInvalidArgument, "--keep must be from 1M to 64G");
    set.set_limit_bytes(bytes);
  }
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  v1::FeedStatus feed;
  RETURN_IF_ERROR(
      options.keep
          ? client.CallLeader("SetFeed", set, feed, Deadline::After(kChangeTime))
          : client.CallLeader("GetFeed", v1::GetFeedRequest(), feed, Deadline::After(kAskTime)));
  return feed;
}

Result<ExitCode> RunFeed(const FeedOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const v1::FeedStatus feed, AskForFeed(options));
  if (options.cluster.json) {
    PrintJsonOf(feed, console);
    return ExitCode::kOk;
  }
  console.out << fmt::format("the feed retains changes after revision {}, up to {}: {} of {}\n",
                             feed.floor(), feed.newest(), FormatBytes(feed.bytes()),
                             FormatBytes(feed.limit_bytes()));
  return ExitCode::kOk;
}

}  // namespace

void AddFeedVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb =
      *app.add_subcommand("feed", "Show or set how much history 'cairn watch' can replay");
  auto options = std::make_shared<FeedOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("--keep", options->keep,
                  "History to retain on each metaserver: 1M to 64G, or 'default'");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunFeed(*options, console); };
  });
}

}  // namespace cairn
