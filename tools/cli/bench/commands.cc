#include "tools/cli/bench/commands.h"

namespace barnabas::cli {

Command BenchCommands() {
  Command bench{
      .name = "bench",
      .summary = "Measure throughput, latency and the limits of the machine"};
  bench.details =
      "Example: barnabas bench produce speed --create --partitions 6 "
      "--flush os\n  --acks leader --records 10000000 --ceiling";
  bench.children = {BenchProduce(), BenchConsume(),      BenchE2e(),
                    BenchCommit(),  BenchTransactions(), BenchQueue(),
                    BenchCrowd(),   BenchCeiling(),      BenchCeilingServer()};
  return bench;
}

}  // namespace barnabas::cli
