import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * Writes the running count of each product exactly once, on a Flink cluster inside this process.
 *
 * <pre>FlinkCounts BOOTSTRAP FOLDER SINK_UID [SETTING=VALUE...]</pre>
 *
 * <p>The output topic has the name of FOLDER. When FOLDER has the file "stop", the job stops with a
 * savepoint there.
 */
public class FlinkCounts {
  private static KafkaSink<Tuple2<String, Long>> sink(String bootstrap, String topic) {
    return KafkaSink.<Tuple2<String, Long>>builder()
        .setBootstrapServers(bootstrap)
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix(topic)
        .setRecordSerializer(
            (count, context, time) ->
                new ProducerRecord<>(
                    topic, count.f0.getBytes(UTF_8), count.f1.toString().getBytes(UTF_8)))
        .build();
  }

  public static void main(String[] args) throws Exception {
    var folder = Path.of(args[1]);
    var settings = new Configuration();
    settings.setString("parallelism.default", "1");
    // A restart would hide an error that a Kafka client has reported.
    settings.setString("restart-strategy.type", "none");
    for (int i = 3; i < args.length; i++) {
      var setting = args[i].split("=", 2);
      settings.setString(setting[0], setting[1]);
    }
    var source =
        KafkaSource.<String>builder()
            .setBootstrapServers(args[0])
            .setTopics("purchases")
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
    var flink = StreamExecutionEnvironment.getExecutionEnvironment(settings);
    flink
        .fromSource(source, WatermarkStrategy.noWatermarks(), "purchases")
        .uid("source")
        .map(product -> Tuple2.of(product, 1L))
        .returns(Types.TUPLE(Types.STRING, Types.LONG))
        .keyBy(count -> count.f0, Types.STRING)
        .sum(1)
        .uid("counts")
        .sinkTo(sink(args[0], folder.getFileName().toString()))
        .uid(args[2]);
    var job = flink.executeAsync();
    var result = job.getJobExecutionResult();
    while (!result.isDone()) {
      if (Files.deleteIfExists(folder.resolve("stop"))) {
        job.stopWithSavepoint(false, folder.toUri().toString(), SavepointFormatType.CANONICAL)
            .get();
      }
      Thread.sleep(100);
    }
    result.get();
  }
}
