import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidReplicationFactorException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Measures Kafka's share consumer. Each line of standard input is one run, with words of the form
 * NAME=VALUE, and the answer is one JSON line. All runs share the JVM.
 *
 * <p>A run creates a {@code topic} with {@code partitions} and three replicas at {@code bootstrap},
 * with the topic setting {@code flush} if that is given. It starts {@code workers}, which ask for
 * {@code fetch} records at a time. When each has got a record, they pause while the run stores
 * {@code records} of 100 bytes. What follows depends on {@code mode}:
 *
 * <ul>
 *   <li>rate: counts the acceptances that the broker confirms, from the first one, for {@code
 *       seconds} or until nine tenths of the records are accepted.
 *   <li>held: the same for all records, while a further worker keeps the first one.
 *   <li>latency: sends 1,000 records a second, and measures the time until their delivery.
 *   <li>failover: kills the leader, whose process is {@code pid.ID}, and measures the longest time
 *       without a delivery. It waits up to {@code seconds} for the next one.
 * </ul>
 */
public final class ShareWorkers {
  private static final int RECORD_BYTES = 100;
  private static final int PACED_RATE = 1000;
  private static final long SECOND = 1_000_000_000;
  private static final long PATIENCE = 120 * SECOND;
  // The limits are the highest that Kafka permits by default.
  private static final Map<String, String> GROUP_SETTINGS =
      Map.of(
          "share.auto.offset.reset", "earliest",
          "share.heartbeat.interval.ms", "1000",
          "share.partition.max.record.locks", "4000",
          "share.record.lock.duration.ms", "60000");

  private final Map<String, String> options = new HashMap<>();
  private final String mode;
  private final String topic;
  private final List<Thread> threads = new ArrayList<>();
  private final CountDownLatch gate = new CountDownLatch(1);
  private final CountDownLatch end = new CountDownLatch(1);

  private final AtomicReference<Exception> failure = new AtomicReference<>();
  private final AtomicLong ready = new AtomicLong();
  private final AtomicLong accepted = new AtomicLong();
  // Guarded by this object. The times are those of System.nanoTime.
  private final List<Long> latencies = new ArrayList<>();
  private long lastDelivery;
  private long longestGap;
  private long longestGapEnd;

  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try {
      for (String line; (line = input.readLine()) != null; ) {
        System.out.println(new ShareWorkers(line).run());
      }
    } catch (Exception error) {
      // The reader shows only the end of the output.
      error.printStackTrace();
      System.err.println(error);
      System.exit(1);
    }
  }

  private ShareWorkers(String line) {
    for (String word : line.trim().split(" +")) {
      String[] option = word.split("=", 2);
      options.put(option[0], option[1]);
    }
    mode = options.get("mode");
    topic = options.get("topic");
  }

  private int number(String name) {
    return Integer.parseInt(options.get(name));
  }

  private long duration() {
    return Math.round(Double.parseDouble(options.get("seconds")) * SECOND);
  }

  private Map<String, Object> settings(Map<String, Object> more) {
    var settings = new HashMap<>(more);
    settings.put("bootstrap.servers", options.get("bootstrap"));
    return settings;
  }

  private KafkaProducer<byte[], byte[]> producer(int lingerMs) {
    var bytes = new ByteArraySerializer();
    return new KafkaProducer<>(settings(Map.of("linger.ms", lingerMs)), bytes, bytes);
  }

  private String run() throws Exception {
    try (Admin admin = Admin.create(settings(Map.of()))) {
      create(admin);
      startWorkers();
      try (var producer = producer(20)) {
        for (int i = 0; i < number("records"); i++) {
          send(producer, i, 0);
        }
      }
      accepted.set(0);
      String answer =
          switch (mode) {
            case "rate" -> count(number("records") / 10 * 9);
            case "held" -> count(number("records"));
            case "latency" -> measureLatency();
            case "failover" -> killLeader(admin);
            default -> throw new IllegalArgumentException("unknown mode " + mode);
          };
      end.countDown();
      for (Thread thread : threads) {
        thread.join();
      }
      check();
      admin.deleteTopics(List.of(topic)).all().get();
      return answer;
    }
  }

  private void create(Admin admin) throws Exception {
    var created = new NewTopic(topic, number("partitions"), (short) 3);
    if (options.containsKey("flush")) {
      created.configs(Map.of("flush", options.get("flush")));
    }
    long deadline = System.nanoTime() + PATIENCE;
    // A broker may still be starting.
    while (admin.describeCluster().nodes().get().size() < 3 || !tryCreate(admin, created)) {
      if (System.nanoTime() > deadline) {
        throw new TimeoutException("the cluster lacks a broker");
      }
      Thread.sleep(100);
    }
    var changes = new ArrayList<AlterConfigOp>();
    GROUP_SETTINGS.forEach(
        (name, value) ->
            changes.add(new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET)));
    var group = new ConfigResource(ConfigResource.Type.GROUP, topic);
    admin.incrementalAlterConfigs(Map.of(group, changes)).all().get();
  }

  private static boolean tryCreate(Admin admin, NewTopic created) throws Exception {
    try {
      admin.createTopics(List.of(created)).all().get();
      return true;
    } catch (ExecutionException error) {
      if (error.getCause() instanceof InvalidReplicationFactorException) {
        return false;
      }
      throw error;
    }
  }

  /** The value begins with the time at which the record was due, or with 0. */
  private void send(KafkaProducer<byte[], byte[]> producer, int number, long due) {
    byte[] value = ByteBuffer.allocate(RECORD_BYTES).putLong(due).array();
    producer.send(
        new ProducerRecord<>(topic, number % number("partitions"), null, value),
        (stored, error) -> failure.compareAndSet(null, error));
  }

  /** Returns when every worker has got a record, and waits at the gate. */
  private void startWorkers() throws Exception {
    try (var producer = producer(0)) {
      var sent = new AtomicLong();
      BooleanSupplier allReady =
          () -> {
            send(producer, (int) sent.getAndIncrement(), 0);
            return ready.get() == threads.size();
          };
      if (mode.equals("held")) {
        startWorker(true);
        await("the first delivery", allReady);
      }
      for (int i = 0; i < number("workers"); i++) {
        startWorker(false);
      }
      await("the start of the workers", allReady);
    }
  }

  private void startWorker(boolean holds) {
    int fetch = holds ? 1 : number("fetch");
    var settings =
        settings(
            Map.of(
                "group.id", topic,
                "max.poll.records", fetch,
                "share.acquire.mode", fetch < 500 ? "record_limit" : "batch_optimized"));
    var thread =
        new Thread(
            () -> {
              var bytes = new ByteArrayDeserializer();
              try (var consumer = new KafkaShareConsumer<>(settings, bytes, bytes)) {
                work(consumer, holds);
              } catch (InterruptedException | RuntimeException error) {
                failure.compareAndSet(null, error);
              }
            });
    threads.add(thread);
    thread.start();
  }

  /** Each poll accepts the records of the previous one. */
  private void work(KafkaShareConsumer<byte[], byte[]> consumer, boolean holds)
      throws InterruptedException {
    var patience = Duration.ofMillis(200);
    consumer.subscribe(List.of(topic));
    while (consumer.poll(patience).isEmpty()) {
      Thread.onSpinWait();
    }
    if (!holds) {
      consumer.commitSync();
    }
    ready.incrementAndGet();
    (holds ? end : gate).await();
    consumer.setAcknowledgementCommitCallback(
        (offsets, error) -> {
          if (error == null) {
            offsets.values().forEach(each -> accepted.addAndGet(each.size()));
          }
        });
    while (end.getCount() > 0) {
      ConsumerRecords<byte[], byte[]> records = consumer.poll(patience);
      if (records.isEmpty()) {
        continue;
      }
      if (mode.equals("latency")) {
        noteLatencies(records, System.nanoTime());
      } else if (mode.equals("failover")) {
        noteDelivery();
        // The stored records must last until the new leader has taken over.
        Thread.sleep(10);
      }
    }
  }

  private synchronized void noteLatencies(ConsumerRecords<byte[], byte[]> records, long now) {
    for (var record : records) {
      long due = ByteBuffer.wrap(record.value()).getLong();
      if (due != 0) {
        latencies.add(now - due);
      }
    }
  }

  private synchronized void noteDelivery() {
    long now = System.nanoTime();
    if (lastDelivery != 0 && now - lastDelivery > longestGap) {
      longestGap = now - lastDelivery;
      longestGapEnd = now;
    }
    lastDelivery = now;
  }

  private String count(long enough) throws Exception {
    gate.countDown();
    await("the first acceptance", () -> accepted.get() > 0);
    long before = accepted.get();
    long begin = System.nanoTime();
    long limit = begin + duration();
    await("the run", () -> accepted.get() >= enough || System.nanoTime() >= limit);
    long records = accepted.get();
    double seconds = (double) (System.nanoTime() - begin) / SECOND;
    return "{\"records\":" + records + ",\"records/s\":" + (records - before) / seconds + "}";
  }

  private String measureLatency() throws Exception {
    int measured = (int) (duration() * PACED_RATE / SECOND);
    int warmUp = measured / 4;
    gate.countDown();
    try (var producer = producer(0)) {
      long begin = System.nanoTime();
      for (int i = 0; i < warmUp + measured; i++) {
        long due = begin + i * SECOND / PACED_RATE;
        while (System.nanoTime() < due) {
          LockSupport.parkNanos(due - System.nanoTime());
        }
        send(producer, i, i < warmUp ? 0 : due);
      }
    }
    await("the last delivery", () -> countLatencies() >= measured);
    synchronized (this) {
      latencies.sort(null);
      return "{\"p50 ms\":" + latencies.get(measured / 2) / 1e6
          + ",\"p99 ms\":" + latencies.get(measured * 99 / 100) / 1e6 + "}";
    }
  }

  private synchronized int countLatencies() {
    return latencies.size();
  }

  private String killLeader(Admin admin) throws Exception {
    var described = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic);
    int leader = described.partitions().get(0).leader().id();
    gate.countDown();
    await("the first acceptances", () -> accepted.get() >= 1000);
    long killed;
    synchronized (this) {
      killed = System.nanoTime();
      longestGap = 0;
      longestGapEnd = killed;
    }
    ProcessHandle.of(number("pid." + leader)).orElseThrow().destroyForcibly();
    await("the recovery", () -> hasRecovered() || System.nanoTime() - killed > duration());
    synchronized (this) {
      long gap = Math.max(longestGap, System.nanoTime() - lastDelivery);
      return "{\"gap ms\":" + gap / 1e6 + ",\"killed\":" + leader
          + ",\"recovered\":" + hasRecovered() + "}";
    }
  }

  /** Whether deliveries have continued for some time since the longest gap. */
  private synchronized boolean hasRecovered() {
    return lastDelivery - longestGapEnd > 2 * SECOND;
  }

  private void await(String what, BooleanSupplier condition) throws Exception {
    long deadline = System.nanoTime() + PATIENCE;
    while (!condition.getAsBoolean()) {
      check();
      if (System.nanoTime() > deadline) {
        throw new TimeoutException(what + " took too long");
      }
      Thread.sleep(10);
    }
  }

  private void check() throws Exception {
    if (failure.get() != null) {
      throw failure.get();
    }
  }
}
