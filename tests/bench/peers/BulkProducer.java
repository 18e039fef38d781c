import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Measures Kafka's Java producer. Each line of standard input is one run:
 *
 * <pre>BOOTSTRAP TOPIC COUNT SIZE [SETTING=VALUE ...]</pre>
 *
 * <p>The answer is one JSON line. All runs share the JVM, so that only the first
 * ones pay for compiling the client. The program ends with its input, or when a
 * record fails. With the setting {@code rate=N}, it sends N records a second with
 * 100,000 keys, and answers with the latency from when a record was due. With
 * {@code seconds=N} as well, it stops sending after that time even if it is behind.
 */
public final class BulkProducer {
  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      System.out.println(run(line.trim().split(" +")));
    }
  }

  private static String run(String[] words) throws Exception {
    var settings = new Properties();
    settings.put("bootstrap.servers", words[0]);
    for (int i = 4; i < words.length; i++) {
      String[] setting = words[i].split("=", 2);
      settings.put(setting[0], setting[1]);
    }
    Object paced = settings.remove("rate");
    Object limit = settings.remove("seconds");
    String topic = words[1];
    long count = Long.parseLong(words[2]);
    byte[] value = new byte[Integer.parseInt(words[3])];
    Arrays.fill(value, (byte) 'x');
    var acked = new AtomicLong();
    var failure = new AtomicReference<Exception>();
    Callback callback =
        (metadata, error) -> {
          if (error == null) {
            acked.incrementAndGet();
          } else {
            failure.compareAndSet(null, error);
          }
        };
    var bytes = new ByteArraySerializer();
    try (var producer = new KafkaProducer<>(settings, bytes, bytes)) {
      // The first record of each partition connects, and is not measured.
      int partitions = producer.partitionsFor(topic).size();
      for (int partition = 0; partition < partitions; partition++) {
        producer.send(new ProducerRecord<>(topic, partition, null, value), callback);
      }
      producer.flush();
      if (paced != null) {
        double rate = Double.parseDouble(paced.toString());
        double secondsMax = limit == null ? Double.MAX_VALUE : Double.parseDouble(limit.toString());
        long begin = System.nanoTime();
        double[] times = sendPaced(producer, topic, value, (int) count, rate, secondsMax, callback);
        double seconds = (System.nanoTime() - begin) / 1e9;
        if (failure.get() != null) {
          throw failure.get();
        }
        Arrays.sort(times);
        return "{\"p50 ms\":" + times[times.length / 2]
            + ",\"p99 ms\":" + times[(int) (times.length * 0.99)]
            + ",\"seconds\":" + seconds + ",\"records/s\":" + times.length / seconds
            + ",\"acked\":" + acked.get() + "}";
      }
      long begin = System.nanoTime();
      for (long i = partitions; i < count && failure.get() == null; i++) {
        producer.send(new ProducerRecord<>(topic, value), callback);
      }
      producer.flush();
      double seconds = (System.nanoTime() - begin) / 1e9;
      if (failure.get() != null) {
        throw failure.get();
      }
      long rate = Math.round((count - partitions) / seconds);
      return "{\"records/s\":" + rate + ",\"acked\":" + acked.get() + "}";
    }
  }

  /** Returns the latency of each record in milliseconds. */
  private static double[] sendPaced(
      KafkaProducer<byte[], byte[]> producer,
      String topic,
      byte[] value,
      int count,
      double rate,
      double secondsMax,
      Callback callback) {
    double[] times = new double[count];
    long begin = System.nanoTime();
    int i = 0;
    for (; i < count && (System.nanoTime() - begin) / 1e9 < secondsMax; i++) {
      int number = i;
      long due = begin + Math.round(i * 1e9 / rate);
      while (System.nanoTime() < due) {
        LockSupport.parkNanos(due - System.nanoTime());
      }
      byte[] key = ("key-" + i % 100_000).getBytes(StandardCharsets.UTF_8);
      producer.send(
          new ProducerRecord<>(topic, key, value),
          (metadata, error) -> {
            times[number] = (System.nanoTime() - due) / 1e6;
            callback.onCompletion(metadata, error);
          });
    }
    producer.flush();
    return Arrays.copyOf(times, i);
  }
}
