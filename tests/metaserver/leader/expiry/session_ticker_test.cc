#include "metaserver/leader/expiry/session_ticker.h"

#include <cstdint>

#include "metaserver/api/metadata/metadata_service.h"
#include "metaserver/leader/sessions/session_table.h"
#include "tests/metaserver/leader/disks/stamped_cluster.h"

namespace cairn {
namespace {

class SessionTickerTest : public StampedCluster {
 protected:
  SessionTickerTest() {
    BuildStamped(3);
    v1::Command command;
    command.mutable_open_session()->set_client_id("a");
    session_ = SessionId(state_.ProposeAndWait(command).value().session());
    sessions_.Add(session_);
  }
  void RunAndTick(Duration time) {
    for (Duration passed{0}; passed < time; passed += 1s) {
      Run(1s);
      ASSERT_THAT(ticker_.Tick(), IsOk());
    }
  }
  static uint64_t NoFences() { return 0; }
  bool SessionLives() { return state_.Has(schema::SessionKey(session_)); }

  SessionTable sessions_{clock_};
  Notices notices_{clock_};
  LeaseTable leases_{clock_, notices_};
  TokenIssuer tokens_{state_, *admission_, clock_};
  MetadataService service_{state_,      sessions_,   notices_, leases_,
                           *resources_, *resources_, tokens_,  tasks_};
  LockRelease locks_{state_, NoFences, [](const v1::Outcome&) {}};
  SessionTicker ticker_{{&service_.keeper(), &notices_, &leases_, &tokens_, &locks_,
                         &membership_->metadata_guard(), NoFences},
                        tasks_};
  SessionId session_;
};

TEST_F(SessionTickerTest, TheTimeInWhichTheMetadataIsOutdatedDoesNotCountAsSilence) {
  RunAndTick(10s);
  membership_->metadata_guard().NoteNewerDisk(state_.ServingTerm(), "a stray disk");
  RunAndTick(kNewerDiskMemory + 1s);
  ASSERT_THAT(membership_->metadata_guard().CheckCurrent(), IsOk());
  RunAndTick(timing::kSessionLife - 1s);
  EXPECT_TRUE(SessionLives());
  RunAndTick(2s);
  EXPECT_FALSE(SessionLives());
}

}  // namespace
}  // namespace cairn
