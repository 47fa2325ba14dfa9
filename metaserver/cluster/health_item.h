// Makes one item of health. docs/operations/health.md lists the codes.
#pragma once

#include <string>
#include <utility>

#include "cairn/v1/admin.pb.h"

namespace cairn {

inline v1::HealthItem MakeHealthItem(const char* code, const char* severity, std::string subject,
                                     std::string text) {
  v1::HealthItem item;
  item.set_code(code);
  item.set_severity(severity);
  item.set_subject(std::move(subject));
  item.set_text(std::move(text));
  return item;
}

}  // namespace cairn
