// What a request of the Metadata service asks for, in the terms that exports are checked in. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/common.pb.h"
#include "cairn/v1/methods.pb.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn {

struct ExportRequest {
  std::string body;  // the request with its caller squashed
  SessionId session;
  bool needs_session = false;  // false: a session only adds leases and access to open files
  std::optional<InodeId> inode;
  std::vector<InodeId> directories;
  bool writes = false;
  uint32_t vouched_rights = 0;             // to `inode`; the mount says they were checked at open
  std::optional<std::string> write_token;  // set if the request publishes written bytes
};

// `drop_session`: a session that the request does not need is taken out of it.
// kInvalidArgument: the body does not parse; kAccessDenied: the method is not known here.
Result<ExportRequest> ParseExportRequest(v1::Method method, std::string_view body,
                                         const v1::Export& rule, bool drop_session);

}  // namespace cairn
