import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Copies a topic exactly once, on a Flink cluster inside this process.
 *
 * <pre>CopyOnce BOOTSTRAP INPUT OUTPUT FOLDER [CHECKPOINT]</pre>
 *
 * <p>While FOLDER has the file "halt", the process halts with code 9 when a checkpoint with records
 * is complete, before the sink commits it.
 */
public class CopyOnce {
  /**
   * The sink runs in the same thread. The first record after a snapshot blocks that thread, so the
   * sink does not learn that the checkpoint is complete.
   */
  public static class Halt implements MapFunction<String, String>, CheckpointedFunction {
    private static final long serialVersionUID = 1;
    private final String folder;
    private boolean hasRecords;
    private long awaited = -1;

    Halt(String folder) {
      this.folder = folder;
    }

    @Override
    public String map(String value) throws Exception {
      for (long end = System.nanoTime() + 60_000_000_000L; awaited >= 0; Thread.sleep(10)) {
        try (var jobs = Files.list(Path.of(folder))) {
          if (jobs.anyMatch(job -> Files.exists(job.resolve("chk-" + awaited + "/_metadata")))) {
            Runtime.getRuntime().halt(9);
          }
        }
        if (System.nanoTime() > end) throw new IllegalStateException("no checkpoint " + awaited);
      }
      hasRecords = true;
      // Records must still be waiting at the next snapshot.
      if (Files.exists(Path.of(folder, "halt"))) Thread.sleep(1);
      return value;
    }

    @Override
    public void snapshotState(FunctionSnapshotContext context) {
      if (hasRecords && Files.exists(Path.of(folder, "halt"))) awaited = context.getCheckpointId();
      hasRecords = false;
    }

    @Override
    public void initializeState(FunctionInitializationContext context) {}
  }

  public static void main(String[] args) throws Exception {
    var settings = new Configuration();
    settings.setString("parallelism.default", "1");
    settings.setString("execution.checkpointing.interval", "1 s");
    settings.setString("execution.checkpointing.dir", Path.of(args[3]).toUri().toString());
    // A restart would hide an error that a Kafka client has reported.
    settings.setString("restart-strategy.type", "none");
    if (args.length > 4) settings.setString("execution.state-recovery.path", args[4]);
    var source =
        KafkaSource.<String>builder()
            .setBootstrapServers(args[0])
            .setTopics(args[1])
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
    var sink =
        KafkaSink.<String>builder()
            .setBootstrapServers(args[0])
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix(args[2])
            .setRecordSerializer(
                KafkaRecordSerializationSchema.builder()
                    .setTopic(args[2])
                    .setValueSerializationSchema(new SimpleStringSchema())
                    .build())
            .build();
    var flink = StreamExecutionEnvironment.getExecutionEnvironment(settings);
    flink
        .fromSource(source, WatermarkStrategy.noWatermarks(), "input")
        .map(new Halt(args[3]))
        .sinkTo(sink);
    flink.execute();
  }
}
