#include "rpc/json.h"

#include <google/protobuf/util/json_util.h>

namespace cairn {

Result<std::string> JsonOf(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;
  options.preserve_proto_field_names = true;
  std::string json;
  const auto status = google::protobuf::util::MessageToJsonString(message, &json, options);
  if (!status.ok()) return Fail(ErrorCode::kInternal, "{}", status.ToString());
  return json;
}

}  // namespace cairn
