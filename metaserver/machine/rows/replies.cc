#include "metaserver/machine/rows/replies.h"

#include <algorithm>
#include <string>
#include <vector>

#include "metaserver/machine/rows/seeded_bug.h"

namespace cairn {

namespace {

Status CheckId(const v1::RequestId& id, const v1::SessionRecord& session) {
  if (id.sequence() < session.lowest_unanswered()) {
    return Status::Error(ErrorCode::kStaleRequest, "request {} of session {} was already answered",
                         id.sequence(), id.session());
  }
  if (id.sequence() >> 63 != 0 || id.lowest_unanswered() > id.sequence() ||
      id.sequence() - std::max(id.lowest_unanswered(), session.lowest_unanswered()) >=
          kMaxOutstanding) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid request number {}: the lowest unanswered request is {}",
                         id.sequence(), id.lowest_unanswered());
  }
  return OkStatus();
}

// More than this are looked for instead of being erased blindly: the first request of a session may
// skip any number.
constexpr uint64_t kFewReplies = 64;

Status EraseReplies(SessionId session, uint64_t from, uint64_t end, MetadataTransaction& txn) {
  std::vector<std::string> found;
  RETURN_IF_ERROR(
      txn.Scan(schema::ReplyPrefix(session), schema::ReplyKey(session, from),
               [&, last = schema::ReplyKey(session, end)](std::string_view key, std::string_view) {
                 if (key >= last) return false;
                 found.emplace_back(key);
                 return true;
               }));
  for (std::string& key : found) txn.Erase(std::move(key));
  return OkStatus();
}

// Every request below `lowest` has been answered. Rows lie within kMaxOutstanding of the lowest
// one.
Status ForgetBelow(uint64_t lowest, v1::SessionRecord& session, MetadataTransaction& txn) {
  const SessionId id(session.id());
  const uint64_t from = session.lowest_unanswered();
  if (lowest - from > kFewReplies) {
    RETURN_IF_ERROR(EraseReplies(id, from, lowest, txn));
  } else {
    for (uint64_t at = from; at < lowest; ++at) txn.Erase(schema::ReplyKey(id, at));
  }
  session.set_lowest_unanswered(lowest);
  txn.Put(schema::SessionKey(id), session);
  return OkStatus();
}

v1::Outcome OutcomeOf(const v1::ReplyRecord& reply) {
  v1::Outcome outcome;
  outcome.set_code(reply.code());
  outcome.set_inode(reply.inode());
  outcome.set_still_open(reply.still_open());
  outcome.set_created(reply.created());
  outcome.set_waits(reply.waits());
  outcome.set_fencing_term(reply.fencing_term());
  outcome.set_fencing_index(reply.fencing_index());
  if (reply.has_transacted()) *outcome.mutable_transacted() = reply.transacted();
  outcome.set_replayed(true);
  return outcome;
}

}  // namespace

Result<std::optional<v1::Outcome>> FindReply(const v1::RequestId& id, MetadataTransaction& txn) {
  const SessionId session_id(id.session());
  ASSIGN_OR_RETURN(auto session, LoadRow<v1::SessionRecord>(txn, schema::SessionKey(session_id)));
  if (!session) return Fail(ErrorCode::kUnknownSession, "session {}", session_id);
  RETURN_IF_ERROR(CheckId(id, *session));
  if (id.lowest_unanswered() > session->lowest_unanswered()) {
    RETURN_IF_ERROR(ForgetBelow(id.lowest_unanswered(), *session, txn));
  }
  ASSIGN_OR_RETURN(auto reply,
                   LoadRow<v1::ReplyRecord>(txn, schema::ReplyKey(session_id, id.sequence())));
  std::optional<v1::Outcome> outcome;
  if (reply) outcome = OutcomeOf(*reply);
  return outcome;
}

// The text of an error stays out: another version may word it otherwise, and the states would
// differ (rule M7).
void StoreReply(const v1::RequestId& id, const v1::Outcome& outcome, MetadataTransaction& txn) {
  v1::ReplyRecord reply;
  reply.set_code(outcome.code());
  reply.set_inode(outcome.inode());
  reply.set_still_open(outcome.still_open());
  reply.set_created(outcome.created());
  reply.set_waits(outcome.waits());
  reply.set_fencing_term(outcome.fencing_term());
  reply.set_fencing_index(outcome.fencing_index());
  if (outcome.has_transacted() && !MetaBugIs(MetaBug::kRetryForgetsAnswer)) {
    *reply.mutable_transacted() = outcome.transacted();
  }
  txn.Put(schema::ReplyKey(SessionId(id.session()), id.sequence()), reply);
}

Status ChangeReply(SessionId session, uint64_t sequence, const v1::Outcome& outcome,
                   MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto reply, txn.Get(schema::ReplyKey(session, sequence)));
  if (!reply) return OkStatus();
  v1::RequestId id;
  id.set_session(session.value);
  id.set_sequence(sequence);
  StoreReply(id, outcome, txn);
  return OkStatus();
}

}  // namespace cairn
