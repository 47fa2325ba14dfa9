// The entry points for libFuzzer, which ignores the options that begin with two dashes.
#include "tests/fuzz/target.h"

#include <google/protobuf/stubs/logging.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <span>

#include "common/logging.h"
#include "common/status.h"
#include "tests/fuzz/seeds.h"

namespace cairn {
namespace {

FuzzFunction chosen_target = nullptr;

std::map<std::string_view, FuzzFunction>& FuzzTargets() {
  static std::map<std::string_view, FuzzFunction> targets;
  return targets;
}

// Also removes the inputs that an earlier run has added, so that every run is the same.
void WriteSeeds(const std::filesystem::path& directory, const std::string& target) {
  std::filesystem::remove_all(directory / target);
  std::filesystem::create_directories(directory / target);
  size_t count = 0;
  for (Seeds seeds : {DiskSeeds(), IoctlSeeds(), MessageSeeds(), TextSeeds()}) {
    for (const std::string& input : seeds[target]) {
      std::ofstream(directory / target / std::to_string(count++), std::ios::binary) << input;
    }
  }
  CAIRN_CHECK(count > 0);
}

void ChooseTarget(std::span<char*> words) {
  std::map<std::string_view, std::string> options;
  for (const std::string_view word : words) {
    options[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
  }
  if (options.contains("--list")) {
    for (const auto& [name, function] : FuzzTargets()) fmt::print("{}\n", name);
    std::exit(0);
  }
  chosen_target = FuzzTargets()[options["--target"]];
  if (chosen_target == nullptr) {
    std::fputs(
        "usage: cairn_fuzz --target=NAME [--seeds=DIRECTORY] [LIBFUZZER_ARGUMENT...]\n"
        "       cairn_fuzz --list\n",
        stderr);
    std::exit(2);
  }
  if (options.contains("--seeds")) WriteSeeds(options["--seeds"], options["--target"]);
}

}  // namespace

bool RegisterFuzzTarget(std::string_view name, FuzzFunction function) {
  return FuzzTargets().emplace(name, function).second;
}

}  // namespace cairn

extern "C" int LLVMFuzzerInitialize(int* argc, char*** argv) {
  // Damage is what the inputs are made of.
  spdlog::set_level(spdlog::level::off);
  google::protobuf::SetLogHandler(nullptr);
  cairn::ChooseTarget({*argv, static_cast<size_t>(*argc)});
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cairn::chosen_target({reinterpret_cast<const char*>(data), size});
  return 0;
}
