// A namespace in a cluster that supports exports.
#pragma once

#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

class ExportingTest : public NamespaceTest {
 protected:
  v1::Outcome Export(const std::string& name, const std::string& path) {
    v1::Command command;
    v1::Export& rule = *command.mutable_set_export()->mutable_rule();
    rule.set_name(name);
    rule.set_path(path);
    rule.set_inode(fs_.Resolve(path).value);
    return fs_.Apply(fs_.Complete(command));
  }
  Code Unexport(const std::string& name, bool force = false) {
    v1::Command command;
    command.mutable_remove_export()->set_name(name);
    command.mutable_remove_export()->set_force(force);
    return fs_.Run(command);
  }
};

}  // namespace cairn::testing
