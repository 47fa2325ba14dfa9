// One run of a seed's work in which the file layer is short of something from one call on.
#pragma once

#include "tests/common/shortage_episode.h"

namespace cairn::crash {

shortage::Outcome RunStoreShortage(const shortage::Case& chosen);

}  // namespace cairn::crash
