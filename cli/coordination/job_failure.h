// The record of a job's last failed attempt, which stays with it as a dead letter.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace cairn {

// Returns the value of kFailureAttribute. It fits into a step.
std::string DescribeJobFailure(uint32_t attempt, int exit_code, std::string_view cause,
                               std::string_view output, std::string_view history);

// Returns the JobHistory for this attempt of the open job.
std::string LoadJobHistory(int job, uint32_t attempt);

}  // namespace cairn
