// The shared memory of a crashed mount, which the bug behind the crash may have overwritten.
#include <sys/mman.h>
#include <unistd.h>

#include <csignal>
#include <string>
#include <tuple>
#include <utility>

#include "fuse_client/interrupted_requests.h"
#include "rpc/record_store.h"
#include "tests/fuzz/target.h"

namespace cairn {

CAIRN_FUZZ_TARGET(crash_state, std::string_view bytes) {
  const Descriptor memory(::memfd_create("state", MFD_CLOEXEC));
  CAIRN_CHECK(std::cmp_equal(::write(memory.get(), bytes.data(), bytes.size()), bytes.size()));
  v1::CrashState state;
  std::ignore = RecordStore::Load(memory.get(), state);
  state.add_request_slots(std::string(bytes));  // Slots have no checksum.
  const auto slots = static_cast<size_t>(state.request_slots_size());
  const fuse::CrashedMount crashed =
      fuse::SortRequests(state, SIGKILL, [](uint64_t) { return true; });
  CAIRN_CHECK(crashed.repeated.size() + crashed.failed.size() + crashed.failed_calls.size() <=
              slots);
}

}  // namespace cairn
