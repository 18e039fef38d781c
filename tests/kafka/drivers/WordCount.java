// Counts the words of the topic `lines` into the topic `counts` with Kafka
// Streams, until its standard input ends.
//
//   WordCount BOOTSTRAP STATE-FOLDER

import java.io.IOException;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;

public final class WordCount {
  public static void main(String[] arguments) throws IOException {
    Properties settings = new Properties();
    settings.put("application.id", "count");
    settings.put("bootstrap.servers", arguments[0]);
    settings.put("state.dir", arguments[1]);
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    // Both are 30 s by default.
    settings.put("commit.interval.ms", 200);
    settings.put("repartition.purge.interval.ms", 200);

    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream("lines")
        .flatMapValues(line -> List.of(line.split(" ")))
        .groupBy((key, word) -> word, Grouped.as("words"))
        .count(Materialized.as("totals"))
        .toStream()
        .mapValues(count -> count.toString())
        .to("counts");

    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setStateListener((state, before) -> {
      if (state == KafkaStreams.State.PENDING_ERROR) {
        Runtime.getRuntime().halt(1);
      }
    });
    streams.start();
    System.in.readAllBytes();
    // Otherwise the next instance waits for the session timeout of this one.
    streams.close(CloseOptions.groupMembershipOperation(
        CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
  }
}
