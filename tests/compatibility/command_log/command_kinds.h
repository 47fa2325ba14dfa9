// Names the kinds of commands and of their steps, by reflection on the protocol.
#pragma once

#include <set>
#include <string>

#include "cairn/v1/command.pb.h"

namespace cairn::testing {

// Every member of a oneof and every value of a field `kind` or `timer` that a command can contain,
// such as "cairn.v1.TrashCommand.purge" or "cairn.v1.Step.kind=PUT".
std::set<std::string> AllCommandKinds();

// The fields and enum values that `message` has at any depth, named in the same way.
std::set<std::string> FieldsSetIn(const google::protobuf::Message& message);

// False also for a retry and for a transaction whose condition failed.
bool TookEffect(const v1::Outcome& outcome);

}  // namespace cairn::testing
