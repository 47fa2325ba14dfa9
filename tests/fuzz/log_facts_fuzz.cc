// The file of what a Raft log knows about itself: term, vote, members.
#include "common/crc32c.h"
#include "raft/storage/log_facts.h"
#include "tests/common/forgetful_files.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

constexpr char kPath[] = "/log/facts";

void SealFacts(EditedInput& facts) {
  const size_t end = facts.view().rfind("crc32c ");
  if (end == std::string_view::npos || facts.size() != end + 16) return;
  facts.PutText(end + 7, fmt::format("{:08x}", Crc32c(facts.view().data(), end)));
}

void TryFacts(std::string_view bytes) {
  ForgetfulFiles files;
  CAIRN_CHECK(files.MakeDirectory("/log").ok());
  CAIRN_CHECK(ReplaceFile(files, kPath, bytes).ok());
  const Result<LogFacts> facts = LoadLogFacts(files, kPath);
  if (!facts.has_value()) return;
  CAIRN_CHECK(facts->founders.size() <= kMaxFoundersBytes);
  CAIRN_CHECK(SaveLogFacts(files, kPath, *facts).ok());
  CAIRN_CHECK(*LoadFile(files, kPath) == bytes);
}

}  // namespace

CAIRN_FUZZ_TARGET(log_facts, std::string_view bytes) {
  TryFacts(bytes);
  EditedInput sealed(bytes);
  SealFacts(sealed);
  TryFacts(sealed.view());
}

}  // namespace cairn
