// The group of metaservers as one picture, put together from what each says. Pure.
#pragma once

#include "cli/connection/survey.h"
#include "cli/output/output.h"
#include "health/metaserver_view.h"

namespace cairn {

// Members are taken from the list of whoever counts most (BestOf). One that answers and is in
// nobody's list is shown if it belongs to the cluster or to none; one that is neither listed nor
// answers is not.
GroupView MakeGroupView(const Survey& survey);

// A table, one row each.
void PrintGroup(const GroupView& group, const Console& console);
// {"cluster_id", "leader", "changing", "members": [...]}; "behind" is null when not known.
Json GroupJson(const GroupView& group);
// The array alone.
Json MembersJson(const GroupView& group);

}  // namespace cairn
