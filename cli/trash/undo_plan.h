// Turns chosen entries into restore jobs, and finds what cannot come back. It changes nothing.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/trash/undo_choice.h"

namespace cairn {

// One job: a named entry with its tree, or entries of one directory that exists at the target.
struct UndoStep {
  std::string path;                 // Of that entry or directory.
  v1::RestoreTrashRequest request;  // Selects exactly the items. The caller adds the paths.
  TrashItems items;                 // What the job must create; parents come first.
  uint64_t purged_files = 0;        // They would have been among the items.
  TrashItems journals = {};         // Of a named database. They may belong to other trees.
};

struct UndoPlan {
  std::vector<UndoStep> steps;                 // In the order in which they must run.
  std::map<std::string, std::string> missing;  // Path and cause.
  std::map<std::string, std::string> notes;    // Path and what else the user should know.
  // Notes on other versions. They may be many, and must not crowd out the notes above.
  std::map<std::string, std::string> versions;
  // Names that a removed directory and the one that was created in its place both have. The steps
  // would mix two versions of a tree, which cannot be taken back.
  std::vector<std::string> conflicts;
};

// kExists: the top's name is taken. kNotSupported: a cluster or mount of 0.3 would restore other
// entries too.
Result<UndoPlan> PlanUndo(const TrashTree& tree, const UndoCriteria& criteria,
                          const std::vector<TrashDeletion>& chosen);

}  // namespace cairn
