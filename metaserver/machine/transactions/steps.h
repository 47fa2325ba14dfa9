// One function for each kind of step. proto/cairn/v1/transaction.proto says what they do. A step
// names the inode that it is about in its result, and the transaction describes it at its end.
#pragma once

#include "metaserver/machine/transactions/transaction_run.h"

namespace cairn {

// These are in name_steps.cc.
Status RunGet(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunPut(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunMkdir(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunSymlink(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunLink(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunRename(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunRemove(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunKeep(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status ExpireFile(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
// Adds the contents if they are in the inode and the caller may read them.
void AddSmallContents(const v1::InodeRecord& file, const v1::Caller& caller,
                      v1::StepResult& result);

// These are in queue_steps.cc.
Status RunMakeQueue(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunTake(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunExtend(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunRelease(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunRecordFailure(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status ExpireJob(TransactionRun& run, const v1::Step& step, v1::StepResult& result);

// These are in freeze_steps.cc.
Status RunFreeze(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status RunThaw(TransactionRun& run, const v1::Step& step, v1::StepResult& result);
Status EndThaw(TransactionRun& run, const v1::Step& step, v1::StepResult& result);

}  // namespace cairn
