// The JSON form of messages, which the command line and the dashboard share.
#pragma once

#include <google/protobuf/message.h>

#include <string>

#include "common/status.h"

namespace cairn {

// Prints all fields, also those with their default value, under their proto names. As protobuf
// defines, 64-bit numbers are strings.
Result<std::string> JsonOf(const google::protobuf::Message& message);

}  // namespace cairn
