#include "fuse_client/request_slots.h"

#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <map>
#include <utility>

#include "fuse_client/kernel_messages.h"
#include "rpc/handover_fields.h"

namespace cairn::fuse {

struct RequestSlots::Slot {
  int64_t answered;  // When it was last freed.
  uint32_t suspicion;
  uint32_t is_long;             // The whole request has a record.
  fuse_in_header header;        // Its `unique` is 0 while the slot is free.
  std::array<char, 1920> body;  // A lookup may have a name of 1,024 bytes.

  static constexpr size_t kRequestBytes = sizeof(header) + sizeof(body);
  char* request() { return reinterpret_cast<char*>(this) + offsetof(Slot, header); }
};

// libfuse cancels its threads inside read(2), which unwinds their stacks.
class RequestSlots::Loan {
 public:
  explicit Loan(RequestSlots& slots) : slots_(slots), slot_(slots.Take()) {}
  ~Loan() {
    if (slot_ == nullptr) return;
    const absl::MutexLock lock(&slots_.mu_);
    if (is_kept_) {
      slots_.used_[slot_->header.unique] = slot_;
    } else {
      slot_->header.unique = 0;
      slots_.free_.push_back(slot_);
    }
  }
  Loan(const Loan&) = delete;
  Loan& operator=(const Loan&) = delete;

  Slot* slot() const { return slot_; }
  void Keep() { is_kept_ = true; }

 private:
  RequestSlots& slots_;
  Slot* const slot_;
  bool is_kept_ = false;
};

RequestSlots::Slot* RequestSlots::Take() {
  if (records_ == nullptr) return nullptr;
  const absl::MutexLock lock(&mu_);
  if (free_.empty()) {
    return reinterpret_cast<Slot*>(
        records_->AddInPlace(v1::CrashState::kRequestSlotsFieldNumber, sizeof(Slot)).data());
  }
  Slot* const slot = free_.back();
  free_.pop_back();
  return slot;
}

ssize_t RequestSlots::Read(int descriptor, void* buffer, size_t size) {
  ssize_t count = 0;
  int error = 0;
  {
    Loan loan(*this);
    Slot* const slot = loan.slot();
    if (slot == nullptr || size <= Slot::kRequestBytes) return ::read(descriptor, buffer, size);
    const std::array<iovec, 2> pieces{
        {{slot->request(), Slot::kRequestBytes},
         {static_cast<char*>(buffer) + Slot::kRequestBytes, size - Slot::kRequestBytes}}};
    count = ::readv(descriptor, pieces.data(), pieces.size());
    error = errno;
    if (count > 0) {
      std::memcpy(buffer, slot->request(), std::min<size_t>(count, Slot::kRequestBytes));
      if (IsAnswered(slot->header)) loan.Keep();
    }
  }
  errno = error;
  return count;
}

void RequestSlots::Add(const InheritedRequest& request) {
  uint64_t id = 0;
  {
    Loan loan(*this);
    Slot* const slot = loan.slot();
    if (slot == nullptr) return;
    request.message.copy(slot->request(), Slot::kRequestBytes);
    if (!IsAnswered(slot->header)) return;
    slot->suspicion = request.suspicion;
    id = slot->header.unique;
    loan.Keep();
  }
  KeepWhole(id, request.message);
}

void RequestSlots::KeepWhole(uint64_t request, std::string_view message) {
  if (message.size() <= Slot::kRequestBytes) return;
  const absl::MutexLock lock(&mu_);
  const auto slot = used_.find(request);
  if (slot == used_.end()) return;
  slot->second->is_long = 1;
  records_->Put(v1::CrashState::kLongRequestsFieldNumber, request, message);
}

void RequestSlots::OnAnswered(uint64_t request) {
  if (records_ == nullptr) return;
  const int64_t now = SaveTime(SystemClock().Now());
  const absl::MutexLock lock(&mu_);
  const auto used = used_.extract(request);
  if (used.empty()) return;
  Slot* const slot = used.mapped();
  slot->answered = now;
  std::atomic_signal_fence(std::memory_order_release);
  slot->header.unique = 0;
  slot->suspicion = 0;
  if (std::exchange(slot->is_long, 0) != 0)
    records_->Erase(v1::CrashState::kLongRequestsFieldNumber, request);
  free_.push_back(slot);
}

RequestSlots::Contents RequestSlots::Parse(const v1::CrashState& state) {
  Contents contents;
  std::map<uint64_t, InheritedRequest> requests;
  const BootTime now = SystemClock().Now();
  for (const std::string& bytes : state.request_slots()) {
    Slot slot{};
    bytes.copy(reinterpret_cast<char*>(&slot), sizeof(slot));
    // A slot has no checksum, and the recovery waits for a moment after this time.
    contents.last_reply = std::clamp(RestoreTime(slot.answered), contents.last_reply, now);
    if (slot.header.unique == 0 || !IsAnswered(slot.header)) continue;
    const size_t size =
        std::clamp<size_t>(slot.header.len, sizeof(slot.header), Slot::kRequestBytes);
    requests[slot.header.unique] = {std::string(slot.request(), size), slot.suspicion};
  }
  for (const std::string& message : state.long_requests()) {
    const auto request = requests.find(HeaderOf(message).unique);
    if (request != requests.end()) request->second.message = message;
  }
  for (auto& [id, request] : requests) contents.requests.push_back(std::move(request));
  return contents;
}

}  // namespace cairn::fuse
