#include "tests/compatibility/command_log/command_kinds.h"

#include <google/protobuf/descriptor.h>

namespace cairn::testing {
namespace {

using google::protobuf::FieldDescriptor;

void AddKinds(const google::protobuf::Descriptor& type, std::set<std::string>& kinds) {
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor& field = *type.field(i);
    if (field.real_containing_oneof() != nullptr) kinds.insert(field.full_name());
    if (field.message_type() != nullptr) AddKinds(*field.message_type(), kinds);
    if (field.enum_type() == nullptr) continue;
    if (field.name() != "kind" && field.name() != "timer") continue;
    for (int j = 0; j < field.enum_type()->value_count(); ++j) {
      const std::string& value = field.enum_type()->value(j)->name();
      if (!value.ends_with("NONE")) kinds.insert(field.full_name() + "=" + value);
    }
  }
}

}  // namespace

std::set<std::string> AllCommandKinds() {
  std::set<std::string> kinds;
  AddKinds(*v1::Command::descriptor(), kinds);
  kinds.erase("cairn.v1.Step.kind=GET");           // Reads are not logged.
  kinds.erase("cairn.v1.Deletion.kind=REPLACED");  // Only the state machine sets it.
  return kinds;
}

std::set<std::string> FieldsSetIn(const google::protobuf::Message& message) {
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  const google::protobuf::Reflection& values = *message.GetReflection();
  std::set<std::string> names;
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor* field = type.field(i);
    const bool is_list = field->is_repeated();
    if (field->enum_type() != nullptr && !is_list) {
      names.insert(field->full_name() + "=" + values.GetEnum(message, field)->name());
    }
    const int count = is_list ? values.FieldSize(message, field) : values.HasField(message, field);
    if (count > 0) names.insert(field->full_name());
    for (int j = 0; j < count && field->message_type() != nullptr; ++j) {
      names.merge(FieldsSetIn(is_list ? values.GetRepeatedMessage(message, field, j)
                                      : values.GetMessage(message, field)));
    }
  }
  return names;
}

bool TookEffect(const v1::Outcome& outcome) {
  return outcome.code() == 0 && !outcome.replayed() &&
         (!outcome.has_transacted() || outcome.transacted().has_succeeded());
}

}  // namespace cairn::testing
