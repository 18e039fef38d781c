import barnabas.v1.Common.TopicRef;
import barnabas.v1.ConsumerGrpc;
import barnabas.v1.ConsumerOuterClass.*;
import barnabas.v1.ErrorOuterClass;
import barnabas.v1.ProducerGrpc;
import barnabas.v1.ProducerOuterClass.*;
import com.google.protobuf.ByteString;
import io.grpc.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.*;

/**
 * Produces the lines of standard input, or consumes as a member of a group. Both continue on
 * another broker when one fails.
 */
public final class Example {
  private final List<Channel> brokers = new ArrayList<>(); // The first one is in use.
  private int failures; // Since the last success.

  /** Calls `attempt` until it succeeds, each time with the next broker. */
  private <T> T retry(Callable<T> attempt) throws Exception {
    for (failures = 0; ; Thread.sleep(200)) {
      try {
        return attempt.call();
      } catch (StatusException e) {
        var temporary = Set.of(Status.Code.UNAVAILABLE, Status.Code.DEADLINE_EXCEEDED);
        // grpc-java reports a connection that closes during a write as UNKNOWN.
        var closed = e.getCause() instanceof java.nio.channels.ClosedChannelException;
        if (++failures > 150 || !(closed || temporary.contains(e.getStatus().getCode()))) throw e;
        System.err.println("trying the next broker: " + e.getMessage());
        Collections.rotate(brokers, -1);
      }
    }
  }

  /** Gives the error of a partition the status that error.proto names. */
  private static StatusException asStatus(ErrorOuterClass.Error error) {
    var options = error.getCode().getValueDescriptor().getOptions();
    return Status.fromCodeValue(options.getExtension(ErrorOuterClass.attributes).getStatusValue())
        .withDescription(error.getMessage() + "; " + error.getHint()).asException();
  }

  private void produce(String topic, int partition) throws Exception {
    var id = retry(() -> ProducerGrpc.newBlockingV2Stub(brokers.get(0))
        .initProducer(InitProducerRequest.getDefaultInstance()));
    var lines = new Scanner(System.in, StandardCharsets.UTF_8);
    for (int sequence = 0; lines.hasNextLine(); sequence++) {
      var request = ProduceRequest.newBuilder();
      var batch = request.addBatchesBuilder()
          .setTopic(TopicRef.newBuilder().setName(topic)).setPartition(partition);
      // A repeated request has the same sequence, so the line is stored once.
      batch.getProducerBuilder().setProducerId(id.getProducerId())
          .setProducerEpoch(id.getProducerEpoch()).setBaseSequence(sequence);
      batch.getStructuredBuilder().addRecordsBuilder()
          .setValue(ByteString.copyFromUtf8(lines.nextLine()));
      retry(() -> {
        var result = ProducerGrpc.newBlockingV2Stub(brokers.get(0))
            .produce(request.build()).getResults(0);
        if (result.hasError()) throw asStatus(result.getError());
        return result;
      });
    }
    if (lines.ioException() != null) throw lines.ioException();
  }

  private Void consume(String topic, String group) throws Exception {
    var stream = ConsumerGrpc.newBlockingV2Stub(brokers.get(0)).consume();
    stream.write(ConsumeRequest.newBuilder()
        .setOpen(ConsumeOpen.newBuilder().setGroup(group).addTopics(topic)).build());
    for (ConsumeResponse frame; (frame = stream.read()) != null; ) {
      var records = frame.getRecords();
      if (records.hasError()) throw new IllegalStateException(asStatus(records.getError()));
      for (var record : records.getStructured().getRecordsList()) {
        System.out.printf("%d %d %s%n",
            records.getPartition(), record.getOffset(), record.getValue().toStringUtf8());
      }
      if (System.out.checkError()) throw new IllegalStateException("standard output is closed");
      if (frame.getSequence() > 0) { // Commits the frame and asks for more.
        failures = 0;
        stream.write(ConsumeRequest.newBuilder()
            .setDone(ConsumeDone.newBuilder().setSequence(frame.getSequence())).build());
      }
    }
    return null;
  }

  public static void main(String[] args) throws Exception {
    if (args.length != 4 || !Set.of("produce", "consume").contains(args[1])) {
      System.err.println(
          "usage: BROKER,... produce TOPIC PARTITION | BROKER,... consume TOPIC GROUP");
      System.exit(1);
    }
    var example = new Example();
    for (String address : args[0].split(",")) {
      example.brokers.add(Grpc.newChannelBuilder(address, InsecureChannelCredentials.create())
          .keepAliveTime(10, TimeUnit.SECONDS) // Detects a silent broker.
          .maxInboundMessageSize(33 << 20).build());
    }
    if (args[1].equals("produce")) example.produce(args[2], Integer.parseInt(args[3]));
    else example.retry(() -> example.consume(args[2], args[3]));
  }
}
