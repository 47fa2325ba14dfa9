// What a metaserver answers to a chunkserver's heartbeat: map, fences, keys, time.
#include "chunkserver/service/token_gate.h"
#include "rpc/chunk_token.h"
#include "tests/fuzz/target.h"

namespace cairn {

CAIRN_FUZZ_TARGET(heartbeat, std::string_view bytes) {
  v1::HeartbeatResponse answer;
  if (!answer.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  ManualClock clock;
  FenceList fences;
  GroupTable table(clock);
  TokenGate gate(fences, table, clock);
  table.SetSelf(ServerId(2), Incarnation(1));
  for (int times = 0; times < 2; ++times) {  // an answer may come twice
    table.Apply(answer.changes(), /*whole=*/true);
    gate.Hear(answer);
    const bool whole = fences.Take(answer);
    CAIRN_CHECK(whole == (fences.known() >= answer.last_fence()));
    CAIRN_CHECK(fences.Finished() <= fences.known());
    (void)gate.Admit(v1::ChunkAddress(), SealToken({}, ""), kTokenRead);
  }
  table.ExtendLease(clock.Now() + timing::kChunkLease);
  for (const PgId group : table.Kept()) {
    const Assignment assignment = table.Current(group);
    CAIRN_CHECK(assignment.row->IsActive(table.self()));
    CAIRN_CHECK(table.CheckLeaseAndEpoch(group, assignment.row->epoch).has_value());
  }
}

}  // namespace cairn
