// The state files that `cairn copy` and `cairn mirror` keep.
#include "cli/copy/directory_records.h"
#include "cli/copy/progress.h"
#include "cli/mirror/target_state.h"
#include "tests/fuzz/target.h"

namespace cairn {

CAIRN_FUZZ_TARGET(copy_state, std::string_view bytes) {
  CAIRN_CHECK(copying::ParseDirectoryRecords(bytes).size() <= bytes.size() / 16);
  const std::string progress = FormatProgress(copying::ParseProgress(bytes));
  CAIRN_CHECK(FormatProgress(copying::ParseProgress(progress)) == progress);
  if (const Result<mirroring::TargetState> state = mirroring::ParseTargetState(bytes)) {
    const std::string text = FormatTargetState(*state);
    CAIRN_CHECK(FormatTargetState(mirroring::ParseTargetState(text).value()) == text);
  }
}

}  // namespace cairn
