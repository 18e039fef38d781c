import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;

/**
 * Measures transactions of Kafka's Java producer and of Streams. Each line of standard input is one
 * run, and gets one line of JSON. All runs share the JVM. A transaction has 10 records in 3
 * partitions.
 *
 * <pre>
 * commit BOOTSTRAP TOPIC PRODUCERS SECONDS
 * copy BOOTSTRAP TOPIC OUTPUT COUNT STATE   Streams with exactly_once_v2; STATE is a folder
 * watch BOOTSTRAP TOPIC ID                  begins to commit, until the input ends
 * gap                                       the commits so far, and the longest time between two
 *                                           since the last "gap"
 * </pre>
 */
public final class Transactions {
  private static final byte[] VALUE = new byte[100];
  private static final AtomicLong watched = new AtomicLong();
  private static final AtomicLong longestNanos = new AtomicLong();

  public static void main(String[] arguments) throws Exception {
    Arrays.fill(VALUE, (byte) 'x');
    Thread.setDefaultUncaughtExceptionHandler(
        (thread, error) -> {
          error.printStackTrace();
          Runtime.getRuntime().halt(1);
        });
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      String[] w = line.trim().split(" +");
      System.out.println(
          switch (w[0]) {
            case "commit" -> commit(w[1], w[2], Integer.parseInt(w[3]), Double.parseDouble(w[4]));
            case "copy" -> copy(w[1], w[2], w[3], Long.parseLong(w[4]), w[5]);
            case "watch" -> watch(w[1], w[2], w[3]);
            case "gap" -> gap();
            default -> throw new IllegalArgumentException(line);
          });
    }
    Runtime.getRuntime().halt(0);
  }

  /** The first transaction connects, and is not measured. */
  private static KafkaProducer<byte[], byte[]> open(String bootstrap, String topic, String id) {
    var bytes = new ByteArraySerializer();
    var producer =
        new KafkaProducer<>(
            Map.of("bootstrap.servers", bootstrap, "transactional.id", id), bytes, bytes);
    producer.initTransactions();
    commitOne(producer, topic);
    return producer;
  }

  private static void commitOne(KafkaProducer<byte[], byte[]> producer, String topic) {
    producer.beginTransaction();
    for (int i = 0; i < 10; i++) {
      producer.send(new ProducerRecord<>(topic, i % 3, null, VALUE));
    }
    producer.commitTransaction();
  }

  private static String commit(String bootstrap, String topic, int count, double seconds)
      throws Exception {
    var producers = new ArrayList<KafkaProducer<byte[], byte[]>>();
    while (producers.size() < count) {
      producers.add(open(bootstrap, topic, UUID.randomUUID().toString()));
    }
    long begin = System.nanoTime();
    var loops = new ArrayList<Callable<Long>>();
    for (var producer : producers) {
      loops.add(
          () -> {
            long commits = 0;
            for (; System.nanoTime() - begin < seconds * 1e9; commits++) {
              commitOne(producer, topic);
            }
            return commits;
          });
    }
    var threads = Executors.newFixedThreadPool(count);
    long commits = 0;
    for (var result : threads.invokeAll(loops)) {
      commits += result.get();
    }
    double rate = commits * 1e9 / (System.nanoTime() - begin);
    threads.shutdown();
    producers.forEach(KafkaProducer::close);
    return "{\"rate\":" + rate + ",\"records\":" + 10 * (commits + count) + "}";
  }

  /** The time runs from the first record to the last, and includes the commits between. */
  private static String copy(
      String bootstrap, String topic, String output, long count, String state) throws Exception {
    var seen = new AtomicLong();
    var begin = new AtomicLong();
    var end = new CompletableFuture<Long>();
    var builder = new StreamsBuilder();
    builder.stream(topic)
        .peek(
            (key, value) -> {
              long number = seen.incrementAndGet();
              if (number == 1) begin.set(System.nanoTime());
              if (number == count) end.complete(System.nanoTime());
            })
        .to(output);
    var settings =
        Map.of(
            "bootstrap.servers", bootstrap,
            "application.id", UUID.randomUUID().toString(),
            "processing.guarantee", "exactly_once_v2",
            "state.dir", state,
            "default.key.serde", Serdes.ByteArraySerde.class,
            "default.value.serde", Serdes.ByteArraySerde.class);
    var streams = new KafkaStreams(builder.build(), new StreamsConfig(settings));
    streams.start();
    long nanos = end.get(5, TimeUnit.MINUTES) - begin.get();
    if (!streams.close(Duration.ofMinutes(1))) throw new IllegalStateException("Streams hangs");
    return "{\"rate\":" + count * 1e9 / nanos + "}";
  }

  private static String watch(String bootstrap, String topic, String id) {
    var producer = open(bootstrap, topic, id);
    new Thread(
            () -> {
              for (long last = System.nanoTime(); ; watched.incrementAndGet()) {
                commitOne(producer, topic);
                long now = System.nanoTime();
                longestNanos.accumulateAndGet(now - last, Math::max);
                last = now;
              }
            })
        .start();
    return gap();
  }

  private static String gap() {
    return "{\"commits\":" + watched.get() + ",\"gap\":" + longestNanos.getAndSet(0) / 1e9 + "}";
  }
}
