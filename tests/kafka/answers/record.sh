#!/usr/bin/env bash
# Starts Apache Kafka, and records its answers in recorded/.
#
#   record.sh [AREA…]
#
# An AREA is a file of sequences/ without ".py"; the default is all. Needs Java
# and `tools/setup --full`, and downloads Kafka's broker. Uses ports 19392 and
# 19393 of 127.0.0.1 and a temporary folder.
set -euo pipefail
HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
TREE=$HERE/../../..
LIBS=$HOME/.cache/barnabas/clients/kafka_broker
ADDRESS=127.0.0.1:19392

"$TREE/tools/lib/fetch_jars" "$LIBS" org.apache.kafka:kafka_2.13:4.3.1 \
  org.slf4j:slf4j-simple:1.7.36
WORK=$(mktemp -d)
JAVA=(java -Xmx1g -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$LIBS/*"
  -Dorg.slf4j.simpleLogger.defaultLogLevel=off)

# The id and the timeouts are those of Barnabas in answers_test.py. Assignments
# are computed at once, so that the answers do not depend on timing.
cat > "$WORK/node.properties" << PROPERTIES
process.roles=broker,controller
node.id=100
controller.quorum.voters=100@127.0.0.1:19393
listeners=PLAINTEXT://$ADDRESS,CONTROLLER://127.0.0.1:19393
controller.listener.names=CONTROLLER
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
log.dirs=$WORK/data
offsets.topic.replication.factor=1
offsets.topic.num.partitions=4
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
transaction.abort.timed.out.transaction.cleanup.interval.ms=100
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=1
group.share.assignment.interval.ms=0
group.share.assignor.offload.enable=false
group.initial.rebalance.delay.ms=0
group.min.session.timeout.ms=1000
group.consumer.assignment.interval.ms=0
group.consumer.assignor.offload.enable=false
PROPERTIES
"${JAVA[@]}" kafka.tools.StorageTool format -t AAAAAAAAAAAAAAAAAAAAZA \
  -c "$WORK/node.properties" > /dev/null
"${JAVA[@]}" kafka.Kafka "$WORK/node.properties" &
NODE=$!
trap 'kill -9 "$NODE"; wait "$NODE" 2> /dev/null || true; rm -rf "$WORK"' EXIT

"$TREE/tests/harness/run_python.sh" "$HERE/record.py" "$ADDRESS" "$@"
