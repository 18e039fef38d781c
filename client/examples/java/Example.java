import barnabas.v1.Common.Position;
import barnabas.v1.Common.TopicRef;
import barnabas.v1.ConsumerGrpc;
import barnabas.v1.ConsumerOuterClass.*;
import barnabas.v1.DiscoveryGrpc;
import barnabas.v1.DiscoveryOuterClass.DescribeTopicsRequest;
import barnabas.v1.ErrorOuterClass;
import barnabas.v1.ProducerGrpc;
import barnabas.v1.ProducerOuterClass.*;
import barnabas.v1.QueuesGrpc;
import barnabas.v1.QueuesOuterClass.*;
import barnabas.v1.RecordOuterClass;
import barnabas.v1.TransactionsGrpc;
import barnabas.v1.TransactionsOuterClass.WriteRequest;
import com.google.protobuf.ByteString;
import io.grpc.*;
import java.io.*;
import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.*;

/**
 * Produces, reads and consumes, also in transactions, and works on a queue. One address is enough,
 * and brokers may fail meanwhile.
 */
public final class Example {
  private final Writer output =
      new OutputStreamWriter(new FileOutputStream(FileDescriptor.out), StandardCharsets.UTF_8);
  private final List<String> addresses;
  private ManagedChannel broker;
  private int failures; // Since the last success.

  private Example(String list) {
    addresses = Arrays.asList(list.split(","));
    connect();
  }

  /**
   * Uses the next address. Behind a load balancer, a new connection to the same address reaches
   * another broker.
   */
  private void connect() {
    var headers = new Metadata();
    var token = System.getenv().getOrDefault("BARNABAS_TOKEN", "");
    if (!token.isEmpty()) {
      headers.put(
          Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer " + token);
    }
    broker = Grpc.newChannelBuilder(addresses.get(0), InsecureChannelCredentials.create())
        .intercept(io.grpc.stub.MetadataUtils.newAttachHeadersInterceptor(headers))
        .keepAliveTime(10, TimeUnit.SECONDS) // Detects a silent broker.
        .maxInboundMessageSize(33 << 20).build();
    Collections.rotate(addresses, -1);
  }

  /** Calls `attempt` until it succeeds, each time with a new connection. */
  private <T> T retry(Callable<T> attempt) throws Exception {
    for (failures = 0; ; connect()) {
      try {
        return attempt.call();
      } catch (StatusException e) {
        var temporary =
            Set.of(Status.Code.UNAVAILABLE, Status.Code.DEADLINE_EXCEEDED, Status.Code.ABORTED);
        // grpc-java reports a connection that closes during a write as UNKNOWN.
        var closed = e.getCause() instanceof java.nio.channels.ClosedChannelException;
        if (++failures > 150 || !(closed || temporary.contains(e.getStatus().getCode()))) {
          throw new IOException(describe(e), e);
        }
        System.err.println("trying again: " + describe(e));
        broker.shutdownNow();
        Thread.sleep(200);
      }
    }
  }

  /** Adds the code and the hint of the trailers to the error of a call. */
  private static String describe(StatusException e) {
    var code = trailer(e, "barnabas-error-code");
    if (code.isEmpty()) return e.getMessage();
    // URLDecoder would turn a plus sign into a space.
    var hint = trailer(e, "barnabas-error-hint").replace("+", "%2B");
    return code + ": " + e.getStatus().getDescription()
        + "; hint: " + URLDecoder.decode(hint, StandardCharsets.UTF_8);
  }

  private static String trailer(StatusException e, String name) {
    var key = Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    return Optional.ofNullable(e.getTrailers()).map(trailers -> trailers.get(key)).orElse("");
  }

  /** Gives the error of a topic or partition the status that error.proto names. */
  private static StatusException itemError(ErrorOuterClass.Error error) {
    var code = ErrorOuterClass.ErrorCode.getDescriptor()
        .findValueByNumberCreatingIfUnknown(error.getCodeValue());
    int status = code.getOptions().getExtension(ErrorOuterClass.attributes).getStatusValue();
    return (status == 0 ? Status.UNKNOWN : Status.fromCodeValue(status))
        .withDescription(code.getName().replace("ERROR_CODE_", "") + ": " + error.getMessage()
            + "; hint: " + error.getHint())
        .asException();
  }

  /** The hash with which all clients choose the partition of a key. */
  private static int murmur2(ByteString key) {
    final int m = 0x5bd1e995;
    ByteBuffer bytes = key.asReadOnlyByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
    int hash = 0x9747b28c ^ key.size();
    while (bytes.remaining() >= 4) {
      int word = bytes.getInt() * m;
      hash = hash * m ^ (word ^ word >>> 24) * m;
    }
    for (int shift = 0; bytes.hasRemaining(); shift += 8) hash ^= (bytes.get() & 0xff) << shift;
    if (key.size() % 4 > 0) hash *= m;
    hash = (hash ^ hash >>> 13) * m;
    return hash ^ hash >>> 15;
  }

  /**
   * Sends each line to the given partition. If that is negative, a line is KEY:VALUE, and goes to
   * the partition of its key.
   */
  private void produce(TopicRef topic, int given) throws Exception {
    int partitions = retry(() -> {
      var described = DiscoveryGrpc.newBlockingV2Stub(broker)
          .describeTopics(DescribeTopicsRequest.newBuilder().addTopics(topic).build()).getTopics(0);
      if (described.hasError()) throw itemError(described.getError());
      return described.getTopic().getPartitionsCount();
    });
    var id = retry(() -> ProducerGrpc.newBlockingV2Stub(broker)
        .initProducer(InitProducerRequest.getDefaultInstance()));
    var sequences = new HashMap<Integer, Integer>(); // The next one of each partition.
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = lines.readLine()) != null; ) {
      var request = ProduceRequest.newBuilder();
      var batch = request.addBatchesBuilder().setTopic(topic).setPartition(given);
      var record = batch.getStructuredBuilder().addRecordsBuilder();
      if (given < 0) {
        var parts = line.split(":", 2);
        if (parts.length < 2) throw new IOException("a line is not KEY:VALUE");
        record.setKey(ByteString.copyFromUtf8(parts[0]));
        batch.setPartition((murmur2(record.getKey()) & 0x7fffffff) % partitions);
        line = parts[1];
      }
      record.setValue(ByteString.copyFromUtf8(line));
      // A repeated request has the same sequence, so the line is stored once.
      int sequence = sequences.getOrDefault(batch.getPartition(), 0);
      batch.getProducerBuilder().setProducerId(id.getProducerId())
          .setProducerEpoch(id.getProducerEpoch()).setBaseSequence(sequence);
      retry(() -> {
        var result = ProducerGrpc.newBlockingV2Stub(broker).produce(request.build()).getResults(0);
        if (result.hasError()) throw itemError(result.getError());
        return result;
      });
      sequences.put(batch.getPartition(), (sequence + 1) & 0x7fffffff);
    }
  }

  /** Commits all lines or none. The same id and sequence again store nothing. */
  private void write(TopicRef topic, String id, long sequence) throws Exception {
    var request = WriteRequest.newBuilder().setTransactionalId(id).setSequence(sequence);
    var batch = request.addBatchesBuilder().setTopic(topic).getStructuredBuilder();
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = lines.readLine()) != null; ) {
      var parts = line.split(":", 2);
      if (parts.length < 2) throw new IOException("a line is not KEY:VALUE");
      batch.addRecordsBuilder()
          .setKey(ByteString.copyFromUtf8(parts[0])).setValue(ByteString.copyFromUtf8(parts[1]));
    }
    retry(() -> TransactionsGrpc.newBlockingV2Stub(broker).write(request.build()));
  }

  private void show(int partition, RecordOuterClass.Record record) throws IOException {
    var key = record.hasKey() ? record.getKey().toStringUtf8() + ":" : "";
    output.write(
        partition + " " + record.getOffset() + " " + key + record.getValue().toStringUtf8() + "\n");
  }

  /** Prints the records of one partition. */
  private void handle(FetchedPartition fetched) throws IOException, StatusException {
    if (fetched.hasError()) throw itemError(fetched.getError());
    for (var record : fetched.getStructured().getRecordsList()) {
      show(fetched.getPartition(), record);
    }
    output.flush();
    failures = 0;
  }

  /** Continues at the offsets in `next`, and advances them. */
  private Void read(TopicRef topic, Map<Integer, Long> next) throws Exception {
    var request = TailRequest.newBuilder().setTopic(topic)
        .setBegin(Position.newBuilder().setStart(true))
        .setUntil(Position.newBuilder().setEnd(true));
    next.forEach((partition, offset) ->
        request.addPositionsBuilder().setPartition(partition).getBeginBuilder().setOffset(offset));
    var stream = ConsumerGrpc.newBlockingV2Stub(broker).tail(request.build());
    for (TailResponse frame; (frame = stream.read()) != null; ) {
      if (!frame.hasRecords()) continue;
      handle(frame.getRecords());
      next.put(frame.getRecords().getPartition(), frame.getRecords().getNextOffset());
    }
    return null;
  }

  /** Prints records. If `copies` is not null, also copies each to that topic exactly once. */
  private Void consume(ConsumeOpen open, String copies) throws Exception {
    var stream = copies == null ? ConsumerGrpc.newBlockingV2Stub(broker).consume()
        : TransactionsGrpc.newBlockingV2Stub(broker).process();
    stream.write(ConsumeRequest.newBuilder().setOpen(open).build());
    for (ConsumeResponse frame; (frame = stream.read()) != null; ) {
      if (frame.hasRecords()) handle(frame.getRecords());
      if (frame.getSequence() > 0) { // Commits the frame and asks for more.
        failures = 0;
        var done = ConsumeDone.newBuilder().setSequence(frame.getSequence());
        var records = frame.getRecords().getStructured().getRecordsList();
        if (copies != null && !records.isEmpty()) {
          var batch = done.addOutputsBuilder().setTopic(TopicRef.newBuilder().setName(copies));
          for (var record : records) {
            var copy = batch.getStructuredBuilder().addRecordsBuilder();
            if (record.hasKey()) copy.setKey(record.getKey());
            if (record.hasValue()) copy.setValue(record.getValue());
          }
        }
        stream.write(ConsumeRequest.newBuilder().setDone(done).build());
      }
    }
    throw new IOException("the broker ended the stream");
  }

  /** Prints and accepts the records of a queue. It rejects those without a value. */
  private void work(String queue) throws Exception {
    var receive = ReceiveRequest.newBuilder().setQueue(queue).setWaitMs(20_000).build();
    while (true) {
      var deliveries = retry(() -> {
        var received = QueuesGrpc.newBlockingV2Stub(broker).receive(receive);
        if (received.getDeliveriesCount() == 0 && received.getErrorsCount() > 0) {
          throw itemError(received.getErrors(0).getError());
        }
        return received.getDeliveriesList();
      });
      for (var delivery : deliveries) {
        var settle = SettleRequest.newBuilder().setQueue(queue);
        var settlement = settle.addSettlementsBuilder().setToken(delivery.getToken());
        if (delivery.getRecord().getValue().isEmpty()) {
          settlement.setAction(SettleAction.SETTLE_ACTION_REJECT)
              .setReason("the record has no value");
        } else {
          show(delivery.getPartition(), delivery.getRecord());
          output.flush();
          settlement.setAction(SettleAction.SETTLE_ACTION_ACCEPT);
        }
        retry(() -> {
          var result = QueuesGrpc.newBlockingV2Stub(broker).settle(settle.build()).getResults(0);
          // After LEASE_LOST, the queue delivers the record again.
          var lost = result.getError().getCode() == ErrorOuterClass.ErrorCode.ERROR_CODE_LEASE_LOST;
          if (result.hasError() && !lost) throw itemError(result.getError());
          return result;
        });
      }
    }
  }

  public static void main(String[] args) throws Exception {
    if (!(args.length == 3 && args[1].matches("produce|read|work")
        || args.length == 4 && (args[1] + " " + args[3]).matches("produce \\d{1,9}|consume .+")
        || args.length == 5 && (args[1] + " " + args[4]).matches("write \\d{1,18}|process .+"))) {
      System.err.println(
          "usage: BROKER,... produce TOPIC [PARTITION] | read TOPIC | consume TOPIC GROUP | "
              + "write TOPIC ID SEQUENCE | process TOPIC GROUP OUTPUT | work QUEUE");
      System.exit(1);
    }
    var example = new Example(args[0]);
    var topic = TopicRef.newBuilder().setName(args[2]).build();
    if (args[1].equals("produce")) {
      example.produce(topic, args.length == 4 ? Integer.parseInt(args[3]) : -1);
    } else if (args[1].equals("read")) {
      var next = new HashMap<Integer, Long>();
      example.retry(() -> example.read(topic, next));
    } else if (args[1].equals("write")) {
      example.write(topic, args[3], Long.parseLong(args[4]));
    } else if (args[1].equals("work")) {
      example.work(args[2]);
    } else {
      // With the same id, a new stream replaces the member of the earlier one at once.
      var open = ConsumeOpen.newBuilder().setGroup(args[3]).addTopics(args[2])
          .setConsumerId(UUID.randomUUID().toString()).build();
      example.retry(() -> example.consume(open, args.length == 5 ? args[4] : null));
    }
  }
}
