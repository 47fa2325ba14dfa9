// The precompiled header of the preset `edit`. It holds nothing of ours, so no edit rebuilds it.
#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <google/protobuf/extension_set.h>
#include <google/protobuf/generated_message_bases.h>
#include <google/protobuf/message.h>
#include <google/protobuf/repeated_field.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <thread>
#include <tl/expected.hpp>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
