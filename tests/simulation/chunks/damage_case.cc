#include "tests/simulation/chunks/damage_case.h"

#include <fmt/format.h>

#include <array>

namespace cairn::simulation::chunks {
namespace {

constexpr std::array kDamageKindNames = {
    "older index",    "older disk", "older and full disk", "first bit flips", "middle bit flips",
    "last bit flips", "zeros",      "cut short",           "missing",         "older file",
    "read error"};
constexpr std::array kDamageMomentNames = {"while it runs", "after a clean stop",
                                           "after a kill of all", "after a power cut of all"};
constexpr int kDamagedMembers = 3;

}  // namespace

std::vector<DamageCase> AllDamageCases() {
  std::vector<DamageCase> cases;
  for (size_t kind = 0; kind < kDamageKindNames.size(); ++kind) {
    for (size_t moment = 0; moment < kDamageMomentNames.size(); ++moment) {
      for (int member = 0; member < kDamagedMembers; ++member) {
        DamageCase damage{.kind = static_cast<DamageKind>(kind),
                          .member = member,
                          .moment = static_cast<DamageMoment>(moment)};
        cases.push_back(damage);
        damage.sealed = true;
        if (damage.is_of_one_file()) cases.push_back(damage);
      }
    }
  }
  return cases;
}

// A disk that goes back in time tests the most rules, so it gets half of the draws.
DamageCase DrawDamageCase(Random& random) {
  const std::vector<DamageCase> cases = AllDamageCases();
  DamageCase damage = cases[random.Below(cases.size())];
  if (random.Chance(500)) damage.kind = static_cast<DamageKind>(random.Below(3));
  damage.power_cut_again = random.Chance(250);
  return damage;
}

std::string ToString(const DamageCase& damage) {
  std::string text = kDamageKindNames.at(static_cast<size_t>(damage.kind));
  if (damage.is_of_one_file())
    text += damage.sealed ? " in a sealed chunk" : " in an unsealed chunk";
  return fmt::format("{} on member {} {}{}", text, damage.member,
                     kDamageMomentNames.at(static_cast<size_t>(damage.moment)),
                     damage.power_cut_again ? ", and a power cut during recovery" : "");
}

}  // namespace cairn::simulation::chunks
