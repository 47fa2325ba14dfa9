// Decodes the requests that programs pass to the mount, and overwrites every field that says who
// asks and about which inode. The leader trusts those fields, because they come from the mount.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "cairn/v1/common.pb.h"
#include "cairn/v1/methods.pb.h"
#include "cairn/v1/transaction.pb.h"
#include "client/file_system.h"

namespace cairn::client {

struct PreparedCall {
  std::shared_ptr<const google::protobuf::MessageLite> request;
  bool changes = false;
  uint32_t wait_ms = 0;
};

// Both return kInvalidArgument if the bytes do not parse, and kReadOnly for a change that the
// origin may not make. The first returns kUnimplemented for a method that programs may not call.
Result<PreparedCall> PrepareFileCall(v1::Method method, const v1::Caller& caller,
                                     const CallOrigin& origin, std::string_view bytes);
Result<v1::TransactRequest> PrepareTransaction(const v1::Caller& caller,
                                               const TransactionOrigin& origin,
                                               std::string_view bytes);

bool OnlyGets(const v1::TransactRequest& request);

}  // namespace cairn::client
