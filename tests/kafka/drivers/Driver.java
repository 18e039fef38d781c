// The driver of Kafka's Java client. README.md describes its input and output.

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public final class Driver implements ConsumerRebalanceListener {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final PrintStream OUTPUT =
      new PrintStream(System.out, true, StandardCharsets.UTF_8);

  private final JsonNode options;
  private final Properties settings = new Properties();
  private final Map<TopicPartition, OffsetAndMetadata> uncommitted =
      new HashMap<>();
  private final BufferedReader input = new BufferedReader(
      new InputStreamReader(System.in, StandardCharsets.UTF_8));

  public static void main(String[] arguments) throws JsonProcessingException {
    JsonNode options = JSON.readTree(arguments[0]);
    try {
      Driver driver = new Driver(options);
      if (options.has("group")) {
        driver.consume();
      } else if (options.has("queue")) {
        driver.work();
      } else if (options.has("transactional_id")) {
        driver.transact();
      } else {
        driver.produce();
      }
    } catch (Exception error) {
      error.printStackTrace();
      printError(error);
      System.exit(1);
    }
  }

  private Driver(JsonNode options) throws IOException {
    this.options = options;
    copy("bootstrap", "bootstrap.servers");
    copy("request_timeout_ms", "request.timeout.ms");
    if (options.has("ca")) {
      settings.put("security.protocol", "SSL");
      settings.put("ssl.truststore.type", "PEM");
      copy("ca", "ssl.truststore.location");
    }
    if (options.has("certificate")) {
      settings.put("ssl.keystore.type", "PEM");
      settings.put("ssl.keystore.certificate.chain", readFile("certificate"));
      settings.put("ssl.keystore.key", readFile("key"));
    }
    if (options.has("mechanism")) {
      useSasl(options.get("mechanism").textValue());
    }
  }

  private void useSasl(String mechanism) {
    settings.put("security.protocol", "SASL_SSL");
    settings.put("sasl.mechanism", mechanism);
    String prefix = "org.apache.kafka.common.security.";
    String module = switch (mechanism) {
      case "PLAIN" -> "plain.PlainLoginModule";
      case "OAUTHBEARER" -> "oauthbearer.OAuthBearerLoginModule";
      default -> "scram.ScramLoginModule";
    };
    settings.put("sasl.jaas.config", prefix + module + " required username="
        + options.get("user") + " password=" + options.get("password") + ";");
    if (mechanism.equals("OAUTHBEARER")) {
      String url = "file:" + options.get("password").textValue();
      System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
      settings.put("sasl.oauthbearer.token.endpoint.url", url);
      settings.put("sasl.login.callback.handler.class",
          prefix + "oauthbearer.OAuthBearerLoginCallbackHandler");
      // The default validator needs a further library.
      settings.put("sasl.oauthbearer.jwt.validator.class",
          prefix + "oauthbearer.ClientJwtValidator");
    }
  }

  private void produce() throws IOException {
    copy("compression", "compression.type");
    copy("batch_bytes", "batch.size");
    try (var producer = new KafkaProducer<>(
        settings, new StringSerializer(), new StringSerializer())) {
      int count = 0;
      for (String line; (line = input.readLine()) != null; ) {
        int index = count++;
        producer.send(parse(line), (stored, error) -> {
          if (error != null) {
            printError(error);
            return;
          }
          OUTPUT.println(event("stored").put("index", index)
              .put("partition", stored.partition())
              .put("offset", stored.offset()));
        });
      }
    }
  }

  private static ProducerRecord<String, String> parse(String line)
      throws JsonProcessingException {
    JsonNode given = JSON.readTree(line);
    var record = new ProducerRecord<>(
        given.get("topic").textValue(), null, given.get("timestampMs").asLong(),
        given.get("key").textValue(), given.get("value").textValue());
    for (JsonNode header : given.get("headers")) {
      record.headers().add(header.get("name").textValue(),
          header.get("value").textValue().getBytes(StandardCharsets.UTF_8));
    }
    return record;
  }

  private void transact() throws IOException {
    Properties reading = new Properties();
    reading.putAll(settings);
    reading.put("group.id", options.get("transactional_id").textValue());
    reading.put("enable.auto.commit", "false");
    reading.put("isolation.level", "read_committed");
    copy("transactional_id", "transactional.id");
    copy("transaction_timeout_ms", "transaction.timeout.ms");
    new Transactions(
        new KafkaProducer<>(
            settings, new StringSerializer(), new StringSerializer()),
        new KafkaConsumer<>(
            reading, new StringDeserializer(), new StringDeserializer()),
        options.get("input_topic").textValue()).run(input);
  }

  private static final class Transactions {
    private final KafkaProducer<String, String> producer;
    private final KafkaConsumer<String, String> consumer;
    private final String inputTopic;
    private volatile boolean failed;

    Transactions(KafkaProducer<String, String> producer,
        KafkaConsumer<String, String> consumer, String inputTopic) {
      this.producer = producer;
      this.consumer = consumer;
      this.inputTopic = inputTopic;
    }

    void run(BufferedReader input) throws IOException {
      producer.initTransactions();
      done(true);
      for (String line; (line = input.readLine()) != null; ) {
        String[] words = line.split(" ");
        switch (words[0]) {
          case "begin" -> {
            failed = false;
            producer.beginTransaction();
          }
          case "send" -> attempt(() -> send(words));
          case "flush" -> done(attempt(() -> flush(words)) && !failed);
          case "fetch" -> done(fetch(Integer.parseInt(words[1])));
          default -> done(end(words[0].equals("commit")));
        }
      }
    }

    private static void done(Object result) {
      OUTPUT.println(event("done").set("result", JSON.valueToTree(result)));
    }

    private boolean attempt(Runnable step) {
      try {
        step.run();
        return true;
      } catch (KafkaException error) {
        error.printStackTrace();
        failed = true;
        return false;
      }
    }

    private void send(String[] words) {
      var record = new ProducerRecord<>(
          words[1], Integer.valueOf(words[2]), words[3], words[4]);
      producer.send(record, (stored, error) -> {
        if (error != null) {
          failed = true;
        } else {
          OUTPUT.println(event("stored").put("value", words[4])
              .put("offset", stored.offset()));
        }
      });
    }

    private void flush(String[] words) {
      var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
      for (int i = 1; i < words.length; i++) {
        offsets.put(new TopicPartition(inputTopic, i - 1),
            new OffsetAndMetadata(Long.parseLong(words[i])));
      }
      producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
      producer.flush();
    }

    private boolean end(boolean commit) {
      if (commit && attempt(producer::commitTransaction)) {
        return true;
      }
      // It fails if the commit may have taken effect.
      producer.abortTransaction();
      return false;
    }

    private List<Long> fetch(int count) {
      var partitions = IntStream.range(0, count)
          .mapToObj(number -> new TopicPartition(inputTopic, number)).toList();
      var offsets = consumer.committed(Set.copyOf(partitions));
      return partitions.stream().map(offsets::get)
          .map(found -> found == null ? 0 : found.offset()).toList();
    }
  }

  private void consume() {
    copy("group", "group.id");
    copy("instance", "group.instance.id");
    copy("rack", "client.rack");
    settings.put("auto.offset.reset", "earliest");
    if (options.has("read_committed")) {
      settings.put("isolation.level", "read_committed");
    }
    settings.put("enable.auto.commit", "false");
    String protocol = options.get("protocol").textValue();
    if (protocol.equals("consumer")) {
      settings.put("group.protocol", "consumer");
    } else {
      copy("session_timeout_ms", "session.timeout.ms");
      copy("heartbeat_ms", "heartbeat.interval.ms");
    }
    if (protocol.equals("cooperative")) {
      settings.put("partition.assignment.strategy",
          CooperativeStickyAssignor.class.getName());
    }
    List<String> topics = new ArrayList<>();
    options.get("topics").forEach(topic -> topics.add(topic.textValue()));
    var inputEnd = CompletableFuture.runAsync(this::readToEnd);
    try (var consumer = new KafkaConsumer<>(
        settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(topics, this);
      while (!inputEnd.isDone()) {
        var records = consumer.poll(Duration.ofMillis(200));
        records.forEach(Driver::printRecord);
        if (!records.isEmpty()) {
          uncommitted.putAll(records.nextOffsets());
          commit(consumer);
        }
      }
    }
  }

  private void commit(KafkaConsumer<String, String> consumer) {
    var offsets = Map.copyOf(uncommitted);
    ObjectNode event = event("committed").put("began", System.nanoTime());
    try {
      consumer.commitSync(offsets);
    } catch (CommitFailedException | RebalanceInProgressException
        | TimeoutException error) {
      OUTPUT.println(event("refused").put("message", error.toString()));
      return;
    }
    uncommitted.clear();
    ArrayNode list = event.put("time", System.nanoTime()).putArray("offsets");
    offsets.forEach((partition, offset) -> list.addArray()
        .add(partition.topic()).add(partition.partition())
        .add(offset.offset()));
    OUTPUT.println(event);
  }

  private void work() throws InterruptedException {
    copy("queue", "group.id");
    copy("records_max", "max.poll.records");
    if (options.has("records_max")) {
      settings.put("share.acquire.mode", "record_limit");
    }
    settings.put("share.acknowledgement.mode", "explicit");
    List<String> topics = new ArrayList<>();
    options.get("topics").forEach(topic -> topics.add(topic.textValue()));
    var inputEnd = CompletableFuture.runAsync(this::readToEnd);
    try (var consumer = new KafkaShareConsumer<>(
        settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(topics);
      while (!inputEnd.isDone()) {
        var records = consumer.poll(Duration.ofMillis(200));
        for (var record : records) {
          int count = record.deliveryCount().orElseThrow();
          String action = actionOf(record.value(), count);
          OUTPUT.println(event("delivery").put("time", System.nanoTime())
              .put("topic", record.topic()).put("partition", record.partition())
              .put("offset", record.offset()).put("key", record.key())
              .put("value", record.value()).put("count", count)
              .put("action", action));
          if (action.equals("hold")) {
            inputEnd.join();
            return;
          }
          consumer.acknowledge(
              record, AcknowledgeType.valueOf(action.toUpperCase(Locale.ROOT)));
        }
        if (records.isEmpty()) continue;
        Thread.sleep(options.path("work_ms").asInt());
        consumer.commitSync().forEach((id, error) -> {
          if (error.isPresent()) {
            OUTPUT.println(
                event("refused").put("message", error.get().toString()));
            return;
          }
          ObjectNode event = event("settled").put("time", System.nanoTime())
              .put("topic", id.topic()).put("partition", id.partition());
          ArrayNode offsets = event.putArray("offsets");
          records.records(id.topicPartition())
              .forEach(record -> offsets.add(record.offset()));
          OUTPUT.println(event);
        });
      }
    }
  }

  private static String actionOf(String value, int count) {
    String[] steps = (value == null ? "" : value).split(" ")[0].split(",", -1);
    String step = steps[Math.min(count, steps.length) - 1];
    return Set.of("release", "reject", "hold").contains(step) ? step : "accept";
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    printPartitions("assigned", partitions);
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    uncommitted.keySet().removeAll(partitions);
    printPartitions("revoked", partitions);
  }

  private static void printPartitions(String kind,
      Collection<TopicPartition> partitions) {
    ObjectNode event = event(kind).put("time", System.nanoTime());
    ArrayNode list = event.putArray("partitions");
    for (TopicPartition each : partitions) {
      list.addArray().add(each.topic()).add(each.partition());
    }
    OUTPUT.println(event);
  }

  private static void printRecord(ConsumerRecord<String, String> record) {
    ObjectNode event = event("record").put("topic", record.topic())
        .put("partition", record.partition()).put("offset", record.offset())
        .put("timestampMs", record.timestamp()).put("key", record.key())
        .put("value", record.value());
    ArrayNode headers = event.putArray("headers");
    for (Header header : record.headers()) {
      headers.addObject().put("name", header.key())
          .put("value", new String(header.value(), StandardCharsets.UTF_8));
    }
    OUTPUT.println(event);
  }

  private static void printError(Exception error) {
    String cause = error.getCause() == null ? "" : "; " + error.getCause();
    OUTPUT.println(event("error").put("message", error + cause));
  }

  private static ObjectNode event(String kind) {
    return JSON.createObjectNode().put("event", kind);
  }

  private void copy(String option, String setting) {
    if (options.has(option)) {
      settings.put(setting, options.get(option).asText());
    }
  }

  private String readFile(String option) throws IOException {
    return Files.readString(Path.of(options.get(option).textValue()));
  }

  private void readToEnd() {
    try {
      input.skip(Long.MAX_VALUE);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
