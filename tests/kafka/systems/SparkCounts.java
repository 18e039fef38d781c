import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/**
 * Adds the new records of "purchases" to the counts in "products", and ends.
 *
 * <pre>SparkCounts BOOTSTRAP</pre>
 *
 * <p>Spark runs inside this process. It keeps offsets and counts in the folder "checkpoint".
 */
public class SparkCounts {
  public static void main(String[] args) throws Exception {
    try (var spark =
        SparkSession.builder()
            .master("local[2]")
            .config("spark.ui.enabled", false)
            .config("spark.sql.shuffle.partitions", 2)
            .getOrCreate()) {
      spark
          .readStream()
          .format("kafka")
          .option("kafka.bootstrap.servers", args[0])
          .option("subscribe", "purchases")
          .option("startingOffsets", "earliest")
          .option("maxOffsetsPerTrigger", 2000)
          .load()
          .groupBy("value")
          .count()
          .selectExpr("value AS key", "CAST(count AS STRING) AS value")
          .writeStream()
          .format("kafka")
          .option("kafka.bootstrap.servers", args[0])
          .option("topic", "products")
          .option("checkpointLocation", "checkpoint")
          .outputMode("update")
          .trigger(Trigger.AvailableNow())
          .start()
          .awaitTermination();
    }
  }
}
