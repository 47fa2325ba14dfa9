// Parsed once for all unit tests.
#pragma once

#include <gmock/gmock.h>

#include <filesystem>

#include "cmake/precompiled.h"
