#include "cli/copy/tuning_options.h"

#include "common/units.h"

namespace cairn::copying {

Result<CopyTuning> TuningOptions::Parse() const {
  ASSIGN_OR_RETURN(const uint64_t bytes_per_second, ParseSize(limit));
  return CopyTuning{PreservedWithout(without), jobs, bytes_per_second, allows_empty};
}

void AddTuningOptions(CLI::App& verb, TuningOptions& options) {
  constexpr int kMaxJobs = 512;
  verb.add_option("-j,--jobs", options.jobs, "Number of parallel workers (default: 64)")
      ->check(CLI::Range(1, kMaxJobs));
  verb.add_option("--limit", options.limit, "Read at most this many bytes per second, such as 50M");
  verb.add_option("--without", options.without,
                  "Do not preserve these: owners, acls, xattrs, specials")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember(PreservedNames()));
  verb.add_flag("--allow-empty", options.allows_empty,
                "Remove files from the target even if the source is empty");
}

}  // namespace cairn::copying
