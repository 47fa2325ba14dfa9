// A leader whose tree has two pages, and a walker that asks it.
#pragma once

#include <string>
#include <vector>

#include "cli/files/layout_walk.h"
#include "tests/cli/files/sample_layouts.h"
#include "tests/cli/fleet_test.h"

namespace cairn {

class LayoutWalkFixture : public FleetTest {
 protected:
  LayoutWalkFixture() {
    group_.layout_status = SampleLayoutStatus();
    group_.on_apply_layout = [this](const v1::ApplyLayoutRequest& request) {
      calls_.push_back(std::string(request.is_dry_run() ? "dry " : "real ") +
                       (request.has_cursor() ? request.cursor().next_user() : "first"));
      v1::ApplyLayoutResponse page = page_;
      if (!request.has_cursor()) page.mutable_next()->set_next_user("second");
      return page;
    };
  }

  v1::ApplyLayoutResponse page_ = PageWithMove(1, 2, 4);
  std::vector<std::string> calls_;
  AdminClient client_ = AdminClient::Open(group_.Access()).value();
  const Interruption interruption_;
  const Console console_{out_, err_};
  LayoutWalker walker_{client_, 7, true, interruption_, console_, false};
};

}  // namespace cairn
