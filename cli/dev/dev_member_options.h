// What the verbs that mean one process of a dev cluster have in common.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "cli/dev/dev_cluster.h"
#include "cli/dev/metaservers.h"
#include "cli/verb.h"

namespace cairn {

struct MemberOptions {
  static constexpr char kLeader[] = "leader";

  std::string directory;
  std::string kind;
  std::string number;
  bool json = false;

  void AddTo(CLI::App& verb) {
    verb.add_option("kind", kind, "meta, chunk or client")->required();
    verb.add_option("number", number, "Process number, starting at 1; meta also accepts 'leader'")
        ->required()
        ->check([](const std::string& text) {
          return text == kLeader ? "" : CLI::Range(1, kMaxDevServers)(text);
        });
    AddDevDirectoryOption(verb, directory);
    verb.add_flag("--json", json, "Print JSON");
  }

  Result<DevCluster> OpenCluster() const {
    ASSIGN_OR_RETURN(const std::string path,
                     DevDirectory(directory, LookupEnvironment::OfProcess()));
    return DevCluster::Open(path);
  }

  Result<DevMember> Find(const DevCluster& cluster) const {
    if (number != kLeader) return cluster.Find(kind, std::stoi(number));
    if (kind == "meta") return FindLeader(cluster);
    return Fail(ErrorCode::kInvalidArgument, "'leader' is valid only for meta, not for {}", kind);
  }

  void Tell(const DevCluster& cluster, const DevMember& member, const char* what,
            const Console& console) const {
    if (json) {
      PrintJson({{"name", member.name()}, {"state", what}}, console);
    } else {
      console.out << cluster.Describe(member) << " is " << what << "\n";
    }
  }
};

}  // namespace cairn
