// Makes items of health, and looks up what health/codes.toml says of their codes. Pure.
#pragma once

#include <string>
#include <string_view>

#include "cairn/v1/admin.pb.h"
#include "health/codes.h"

namespace cairn {

using HealthItems = google::protobuf::RepeatedPtrField<v1::HealthItem>;

// The item has the severity of its code. For "warning or error" it is a warning.
v1::HealthItem MakeHealthItem(HealthCode code, std::string subject, std::string text);

// REQUIRES: the table gives the item's code the severity "warning or error".
v1::HealthItem AsError(v1::HealthItem item);

std::string HealthCodeName(HealthCode code);

// Says what to do, in plain text. It is empty for a code that only a newer release knows.
std::string HealthAdvice(std::string_view code_name);

// Sums up the worst of the items in one sentence. It is empty if none of their codes has one.
std::string HealthHeadline(const HealthItems& items);

// Removes the items that concern only users' data. Codes of a newer release stay.
void KeepClusterItems(HealthItems& items);

// Returns one item for each cluster problem's code, with its worst severity and a fixed text.
// Nothing else is copied, because subjects and texts may contain paths.
HealthItems SummarizeForUsers(const HealthItems& items);

}  // namespace cairn
