// A session with only the parts of a mount that it cannot do without.
#pragma once

#include <utility>

#include "client/cache/metadata_cache.h"
#include "client/metadata/delegation.h"
#include "client/metadata/leader_channel.h"
#include "client/metadata/session.h"
#include "tests/support/fake_cluster.h"

namespace cairn::testing {

// Nobody listens for it, so it hears from the metaserver only in replies to its own requests.
struct BareSession {
  BareSession(const FakeCluster& cluster, client::SessionOptions options)
      : leader(&channels, cluster.Options().metaservers),
        session(&leader, &cache, &delegation, std::move(options)) {}
  ~BareSession() { session.Stop(Deadline::After(std::chrono::seconds(20))); }

  static ChannelOptions AsClient() {
    ChannelOptions options;
    options.hello.set_role(v1::ROLE_CLIENT);
    return options;
  }

  const SystemClock clock{};
  client::MetadataCache cache{clock};
  ChannelPool channels{AsClient()};
  client::LeaderChannel leader;
  client::Session session;
  client::Delegation delegation{&leader, &session, &cache, {}};
};

}  // namespace cairn::testing
