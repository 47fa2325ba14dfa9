#include "common/cancellation.h"

#include <utility>

namespace cairn {

namespace {
thread_local std::shared_ptr<const Cancellation> bound_cancellation;
}  // namespace

void Cancellation::BindToThread(std::shared_ptr<const Cancellation> call) {
  bound_cancellation = std::move(call);
}

const Cancellation* Cancellation::OfThread() {
  return bound_cancellation.get();
}

}  // namespace cairn
