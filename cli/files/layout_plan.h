// What `cairn layout apply` would move, and whether that is safe and fits. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "cairn/v1/layouts.pb.h"
#include "cli/output/output.h"
#include "common/status.h"

namespace cairn {

// Adds one page of a walk to `sum`, which has one transfer for each pair of pools.
void AddLayoutPage(const v1::ApplyLayoutResponse& page, v1::ApplyLayoutResponse& sum);

uint64_t SumTransferBytes(const v1::ApplyLayoutResponse& walk);

struct LayoutPlan {
  v1::ApplyLayoutResponse walk;  // The sum of all pages.
  v1::LayoutStatus status;
};

// kNotEmpty: some data would survive the loss of fewer hosts or disks than it does now.
// Both checks return kUnavailable if `status` lacks a pool of the walk.
Status CheckPlanTolerance(const LayoutPlan& plan);
// kNoSpace: the disks of a target pool cannot take the growth.
Status CheckPlanSpace(const LayoutPlan& plan);

void PrintLayoutPlan(const std::string& path, const LayoutPlan& plan, const Console& console);
Json LayoutPlanJson(const std::string& path, const LayoutPlan& plan);

}  // namespace cairn
