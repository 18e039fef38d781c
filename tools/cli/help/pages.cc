#include "tools/cli/help/pages.h"

namespace barnabas::cli {
namespace {

constexpr char kKafka[] =
    R"(Kafka's commands and their equivalents.

  kafka-storage.sh random-uuid
      storage random-id
  kafka-storage.sh format -t ID -c f
      storage format --cluster-id ID --config f
  kafka-topics.sh --create --topic t --partitions 6 --replication-factor 3
                  --config k=v
      topic create t -p 6 -r 3 -c k=v
  kafka-topics.sh --describe --under-replicated-partitions
                  (--unavailable-partitions, --under-min-isr-partitions)
      topic describe --under-replicated  (--unavailable, --under-min-isr)
  kafka-console-producer.sh --topic t --property parse.key=true
                            --property key.separator=:
      produce t -K :
  kafka-console-consumer.sh --topic t --from-beginning --max-messages 5
      consume t --from-beginning -n 5
  kafka-console-consumer.sh ... --group g
      consume t -g g
  kafka-consumer-groups.sh --list, --describe --group g, --delete --group g
      group list, group describe g, group delete g
  kafka-consumer-groups.sh --reset-offsets --to-datetime X --execute
                           (--to-earliest, --shift-by, --by-duration)
      group seek g --to @X --yes  (start, +N or -N, @-PT1H)
  kafka-consumer-groups.sh --reset-offsets --to-current --export, --from-file F
      group offsets export g, group seek g --to file:F
  kafka-consumer-groups.sh --delete-offsets --group g --topic t
      group offsets delete g t
  kafka-share-groups.sh --list, --describe, --reset-offsets, --delete
      queue list, queue describe q, queue reset q --to X, queue delete q
  kafka-console-share-consumer.sh --topic t --group q
      queue create q --topic t, then queue work q -- cat
  kafka-configs.sh --alter --entity-type topics --entity-name t
                   --add-config k=v
      config set topic/t k=v, or topic alter t -c k=v
  kafka-reassign-partitions.sh
      cluster balance, partition reassign, partition move
  kafka-leader-election.sh --election-type preferred
      partition elect --all
  kafka-get-offsets.sh
      topic offsets t
  kafka-delete-records.sh
      topic trim t -o OFFSET
  kafka-log-dirs.sh
      broker log-dirs, topic size
  kafka-dump-log.sh
      inspect segment F, inspect index F, inspect meta DIR
  kafka-metadata-quorum.sh describe --status
      quorum status, quorum describe
  kafka-features.sh describe, upgrade --feature f=N
      cluster features, cluster features upgrade f N
  kafka-cluster.sh cluster-id, unregister --id N
      cluster id, broker decommission N
  kafka-transactions.sh list, describe, abort
      txn list, txn describe ID, txn abort ID
  kafka-acls.sh --add --allow-principal User:u --producer --topic t
      security acl create --allow User:u --producer --topic t
  kafka-acls.sh --list, --remove
      security acl list, security acl delete
  kafka-configs.sh --alter --entity-type users --entity-name u
      security user create u, quota set user=u producer_byte_rate=1MiB
  kafka-broker-api-versions.sh
      version
  kafka-producer-perf-test.sh --num-records --record-size --throughput -1
      bench produce t --records --size --rate max
  kafka-verifiable-producer.sh, kafka-verifiable-consumer.sh
      bench produce t --verify, bench consume t -g g --verify
  kafka-server-start.sh f, kafka-server-stop.sh
      barnabas-broker --config f, SIGTERM
)";

constexpr char kFormats[] =
    R"(Record formats of consume -f and produce -f:

  %t topic              %p partition       %o offset
  %k key                %v or %s value     %h headers, name=value,name=value
  %d or %T time, in milliseconds since 1970
  %K length of the key  %V or %S length of the value
  %e leader epoch       %x producer id     %% a percent sign

After %k, %v and %s: {hex}, {base64}, {json}; after %h: {json}; after %d and
%T: {strftime[%F %T]}, in UTC. Escapes: \n \t \r \0 \\ \" \xNN.
consume -f json prints one object per line, and produce -f json reads it, with
key, value, headers and time. A key or value that is an object, a list or a
number is stored as it was typed. consume -f raw prints only the values.

produce -f csv sends each row as a JSON object with the names of the header.
All cells are strings, unless --typed is given. It finds the separator (, ; |
or tab) and skips a title above the header; --separator and --header-line
overrule it. --names is for a file without a header.

produce -f documents reads JSON in any layout. Each item of a list, or each
object outside a list, becomes the value of one record.

To read records, produce needs text between the fields, or lengths before them:
'%K %V %k%v\n'. Times of ten digits are read as seconds.
A header's '%', ',', '=' and control bytes are written as %NN.

Offsets of consume -o: start, end, N, -N (N offsets before the end), +N (N
offsets after the start), @TIME, s@MS and e@MS (start and stop), N:M, @MS:@MS,
:end. TIME: ms or s since 1970, 2024-05-01, 2024-05-01 12:00:00, -1h, -PT1H.

All commands print and read dates and times in UTC. A time may have another
zone: 2024-05-01T12:00:00+02:00.

Output of every command (-o): table, wide, json, jsonl, yaml, name,
template='{name} {partitions}\n'. JSON is the response of the server: 64-bit
numbers are strings, so use jq '.highWatermark|tonumber'. Options for tables:
--columns A,B --sort-by -SIZE --filter 'STATE!=RUNNING' --no-headers.
)";

constexpr char kTls[] =
    R"(To try TLS on this machine: barnabas dev start --tls

For another cluster, create a CA and a certificate for each node and user:

  barnabas security certs init ca
  barnabas security certs issue node b1 --ca ca --cluster-id ID \
    --node-id 100 --host b1.example.org
  barnabas security certs issue user alice alice --ca ca

Copy the folder b1 to the node, make it readable for the server, and name
it as tls.folder in the node file. Then connect:

  barnabas context create prod --use -b b1.example.org:9292 \
    --cacert alice/ca.crt --cert alice/tls.crt --key alice/tls.key

Each of these settings turns TLS on:

  flag                variable              field of a context
  --tls               BARNABAS_TLS=true     tls
  --cacert FILE       BARNABAS_CACERT       cacert
  --cert FILE         BARNABAS_CERT         cert
  --key FILE          BARNABAS_KEY          key
  --server-name NAME  BARNABAS_SERVER_NAME  server_name

A flag overrides its variable, which overrides the selected context. With
-b or BARNABAS_BOOTSTRAP, the selected context is not used. A context
named by --context is always used, and the variables then are not.

To renew a certificate, issue it again. Nothing needs a restart.

To replace a CA, finish each step on all nodes and clients:
  1. Append the new ca.crt to their ca.crt.
  2. Issue their certificates with the new CA.
  3. Replace their ca.crt with the new one.

A command that cannot connect names the cause. For more details:

  barnabas security certs inspect b1.example.org:9292
  GRPC_VERBOSITY=debug barnabas context test
)";

constexpr char kExitCodes[] =
    R"(Exit codes:

    0  success
    1  the server refused the request, one of several items failed, or the
       output could not be written
    2  wrong usage: flag, argument, configuration file, missing --yes
    3  the cluster could not be reached, or the deadline has passed
    4  not found, if a single item was requested
    5  conflict: the item exists already, or has another version or state
    6  permission denied, login failed, or TLS prevents the connection
    7  condition not met: cluster health, quorum transfer-leader,
       group lag --fail-above
    8  unknown result: the request was sent, but there was no response
   70  a bug in this command
  130  ended by SIGINT; 143 by SIGTERM; 0 if consume was ended by Ctrl-C

health: 0 serving, 1 wrong usage, 2 no connection, 3 call failed or unknown
service, 4 not serving (like grpc_health_probe).

dev run -- COMMAND: the code of the command; 126 if it cannot be executed,
127 if it is not found, 128 + N if the signal N has ended it.

queue work -- COMMAND: 126 and 127 likewise; 0 after SIGINT or SIGTERM, and
whatever the codes of the command were.
)";

}  // namespace

const char* HelpPage(const std::string& name) {
  if (name == "kafka") return kKafka;
  if (name == "formats") return kFormats;
  if (name == "tls") return kTls;
  if (name == "exit-codes") return kExitCodes;
  return nullptr;
}

std::vector<std::string> HelpPageNames() {
  return {"kafka", "formats", "tls", "exit-codes"};
}

}  // namespace barnabas::cli
