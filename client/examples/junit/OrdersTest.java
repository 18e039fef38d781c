import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A test with a Barnabas cluster of its own. Copy BarnabasCluster into your project. */
@Timeout(120)
class OrdersTest {
  @RegisterExtension final BarnabasCluster cluster = new BarnabasCluster("--topic=orders:1");

  @Test
  void recordsSurviveACrash() throws Exception {
    Map<String, Object> config = Map.of("bootstrap.servers", cluster.kafkaBootstrap(),
        // By default, the client forgets its topics while all brokers are down, and send blocks.
        "metadata.recovery.strategy", "none",
        "group.id", "billing", "auto.offset.reset", "earliest");
    var serializer = new StringSerializer();
    try (var producer = new KafkaProducer<>(config, serializer, serializer)) {
      producer.send(new ProducerRecord<>("orders", "tea")).get();
      cluster.dev("kill", "100");
      var pending = producer.send(new ProducerRecord<>("orders", "milk"));
      assertThrows(TimeoutException.class, () -> pending.get(200, TimeUnit.MILLISECONDS));
      cluster.dev("resume", "100");
      pending.get();
    }

    var values = new ArrayList<String>();
    var deserializer = new StringDeserializer();
    try (var consumer = new KafkaConsumer<>(config, deserializer, deserializer)) {
      consumer.subscribe(List.of("orders"));
      while (values.size() < 2) {
        consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
      }
    }
    assertEquals(List.of("tea", "milk"), values);
  }
}

/**
 * Starts a cluster for each test, and needs the program barnabas in PATH. The cluster also stops
 * if the JVM is killed, because its input then closes.
 */
final class BarnabasCluster implements BeforeEachCallback, AfterEachCallback {
  private final List<String> flags;
  private Process process;
  private JsonNode ready;

  /** Takes flags of {@code barnabas dev run}. */
  BarnabasCluster(String... flags) {
    this.flags = List.of(flags);
  }

  /** Returns the addresses for gRPC clients. */
  String bootstrap() {
    return ready.get("bootstrap").asText();
  }

  /** Returns the addresses for Kafka's clients. */
  String kafkaBootstrap() {
    return ready.get("kafkaBootstrap").asText();
  }

  /** Runs {@code barnabas dev ARGUMENTS} on this cluster, and returns its output. */
  String dev(String... arguments) throws IOException, InterruptedException {
    var builder = new ProcessBuilder("barnabas", "dev").redirectErrorStream(true);
    builder.command().addAll(List.of(arguments));
    builder.environment().put("BARNABAS_DEV_DATA", ready.get("data").asText());
    var command = builder.start();
    var output = new String(command.getInputStream().readAllBytes(), UTF_8);
    assertEquals(0, command.waitFor(), output);
    return output;
  }

  @Override
  public void beforeEach(ExtensionContext context) throws IOException {
    var builder = new ProcessBuilder("barnabas", "dev", "run", "-q", "--until-stdin-closes");
    builder.command().addAll(flags);
    process = builder.start();
    var line = process.inputReader(UTF_8).readLine();
    if (line == null) {
      throw new IOException("the cluster did not start: " + errors());
    }
    ready = new ObjectMapper().readTree(line);
  }

  @Override
  public void afterEach(ExtensionContext context) throws IOException, InterruptedException {
    if (ready == null) {
      return;
    }
    try {
      if (context.getExecutionException().isPresent()) {
        System.err.print(dev("logs", "--lines=20"));
      }
    } finally {
      ready = null;
      process.getOutputStream().close();
      var errors = errors();
      assertEquals(0, process.waitFor(), errors);
    }
  }

  private String errors() throws IOException {
    return new String(process.getErrorStream().readAllBytes(), UTF_8);
  }
}
