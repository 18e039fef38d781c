// RepairObjects: uploads again what the store lacks of a committed manifest.
//
// It also replaces the objects in `damaged`, if their content is still wrong.
// It builds a chunk from the log, and writes it only if it has the hash of the
// lost one. It skips the chunks whose records the log lacks, and lost pages.
// One chunk is in memory at a time. Call it on the loop of the context.

#ifndef BARNABAS_BROKER_REMOTE_OBJECT_REPAIR_H_
#define BARNABAS_BROKER_REMOTE_OBJECT_REPAIR_H_

#include <set>
#include <string>

#include "broker/remote/remote_context.h"

namespace barnabas::broker {

void RepairObjects(RemoteContext* context, const remote::ReplicaView& view,
                   std::set<std::string> damaged, archive::Done done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_OBJECT_REPAIR_H_
