// Runs consumer groups on a Kafka broker, and prints __consumer_offsets.
//
// Each line has four fields, separated by tabs: the partition, the key and the
// value in hexadecimal ("-" for a tombstone), and both as Kafka decodes them.
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordSerde;

public class GroupRecords {
  static final Duration POLL = Duration.ofMillis(100);
  static final int POLLS_MAX = 1200;
  // Their hashes are positive, negative, and the lowest integer.
  static final List<String> GROUPS = List.of("a", "shipping", "analytics",
      "payments-eu", "polygenelubricants", "größenprüfung", "請求書の処理",
      "склад-заказов", "launch-🚀");
  static String broker;

  static KafkaConsumer<byte[], byte[]> consumer(Map<String, Object> settings) {
    var all = new HashMap<>(settings);
    all.put("bootstrap.servers", broker);
    all.put("group.protocol", "consumer");
    all.put("enable.auto.commit", false);
    var bytes = new ByteArrayDeserializer();
    return new KafkaConsumer<>(all, bytes, bytes);
  }

  static void awaitPartitions(List<KafkaConsumer<byte[], byte[]>> members) {
    for (int i = 0; i < POLLS_MAX; ++i) {
      members.forEach(member -> member.poll(POLL));
      if (members.stream().noneMatch(m -> m.assignment().isEmpty())) return;
    }
    throw new IllegalStateException("a member got no partitions");
  }

  static void runGroups() {
    try (var first = consumer(Map.of("group.id", "billing",
             "group.instance.id", "pod-1", "client.rack", "east",
             "client.id", "first", "group.remote.assignor", "uniform"));
         var second = consumer(Map.of("group.id", "billing"));
         var audit = consumer(Map.of("group.id", "audit"))) {
      first.subscribe(List.of("orders"));
      audit.subscribe(new SubscriptionPattern("orders|refunds"));
      awaitPartitions(List.of(first, audit));
      first.commitSync(Map.of(new TopicPartition("orders", 3),
          new OffsetAndMetadata(5000000000L, Optional.of(7), "é".repeat(70))));
      second.subscribe(List.of("orders"));
      awaitPartitions(List.of(first, second));
    }
  }

  static void print() {
    var partitions = IntStream.range(0, 50)
        .mapToObj(i -> new TopicPartition("__consumer_offsets", i)).toList();
    var lines = new ArrayList<String>();
    var hex = HexFormat.of();
    try (var reader = consumer(Map.of("auto.offset.reset", "earliest"))) {
      reader.assign(partitions);
      long count = reader.endOffsets(partitions).values().stream()
          .reduce(0L, Long::sum);
      for (int i = 0; lines.size() < count; ++i) {
        if (i == POLLS_MAX) throw new IllegalStateException("too few records");
        for (var record : reader.poll(POLL)) {
          byte[] value = record.value();
          var decoded = new GroupCoordinatorRecordSerde().deserialize(
              ByteBuffer.wrap(record.key()),
              value == null ? null : ByteBuffer.wrap(value));
          lines.add(record.partition() + "\t" + hex.formatHex(record.key())
              + "\t" + (value == null ? "-" : hex.formatHex(value)) + "\t"
              + decoded.key()
              + (value == null ? "" : " " + decoded.value().message()));
        }
      }
    }
    lines.forEach(System.out::println);
  }

  public static void main(String[] arguments) throws Exception {
    broker = arguments[0];
    try (var admin = Admin.create(Map.of("bootstrap.servers", broker))) {
      admin.createTopics(List.of(new NewTopic("orders", 4, (short) 1),
          new NewTopic("refunds", 2, (short) 1))).all().get();
      runGroups();
      for (String group : GROUPS) {
        admin.alterConsumerGroupOffsets(group, Map.of(
            new TopicPartition("refunds", 1), new OffsetAndMetadata(42)))
            .all().get();
      }
      admin.deleteConsumerGroups(List.of("audit")).all().get();
    }
    print();
  }
}
