#include "client/write/write_rounds.h"

#include <algorithm>
#include <utility>

namespace cairn::client {

uint64_t WriteRounds::EndDirectWrite() {
  return std::exchange(direct_write_, kNoWrite);
}

void WriteRounds::RequestFlush() {
  RequestSend();
  if (IsAcknowledged(round_end_) && contents_.commits().oldest_waiting() > round_end_) {
    round_end_ = send_up_to_;
  }
}

bool WriteRounds::IsRoundComplete() const {
  return contents_.commits().oldest_waiting() <= round_end_ && IsAcknowledged(round_end_);
}

void WriteRounds::BeginNextRound() {
  // The next round must cover every write that held a part of the size back.
  if (contents_.commits().has_waiting()) RequestSend();
  round_end_ = send_up_to_;
}

bool WriteRounds::IsAcknowledged(uint64_t write) const {
  return std::min(contents_.buffer().oldest_write(), direct_write_) > write;
}

bool WriteRounds::IsCommitted(uint64_t write) const {
  return IsAcknowledged(write) && contents_.commits().oldest_write() > write;
}

bool WriteRounds::IsClean() const {
  return contents_.buffer().empty() && !has_direct_write() && contents_.commits().empty();
}

}  // namespace cairn::client
