// Stands in front of abseil's own header in sanitized builds. Abseil lays its hash tables out
// differently when it sees a sanitizer, but its installed libraries were built without one.
#pragma once

#include_next <absl/base/config.h>

#undef ABSL_HAVE_ADDRESS_SANITIZER
