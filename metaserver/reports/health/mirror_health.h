// The health of mirrors. It follows from the age of their last good pass, so it also shows a mirror
// whose program has died. Pure.
#pragma once

#include <vector>

#include "cairn/v1/admin.pb.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Returns at most 200 mirrors with their paths. Those that are behind or differ come first.
std::vector<v1::MirrorStatus> SurveyMirrors(const ReadView& view, const v1::Time& now);
std::vector<v1::HealthItem> DiagnoseMirrors(const std::vector<v1::MirrorStatus>& mirrors);
// Removes paths and error messages, which may have paths, from the mirrors and their health items.
void HideMirrorPaths(v1::Overview& overview);

}  // namespace cairn
