import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;

/**
 * Takes the place of `sql-client.sh -f FILE`: runs the statements of the file
 * on a Flink cluster inside this process, until the job ends.
 */
public class RunSql {
  private static final Pattern SET = Pattern.compile("SET '(.*)' = '(.*)'");

  public static void main(String[] args) throws Exception {
    var tables = TableEnvironment.create(EnvironmentSettings.inStreamingMode());
    // A restart would hide an error that a Kafka client has reported.
    tables.getConfig().set("restart-strategy.type", "none");
    tables.getConfig().set("parallelism.default", "2");
    var text = Files.readString(Path.of(args[1])).replaceAll("(?m)^--.*", "");
    for (String statement : text.strip().split(";\\s*")) {
      var setting = SET.matcher(statement);
      if (setting.matches()) {
        tables.getConfig().set(setting.group(1), setting.group(2));
      } else {
        tables.executeSql(statement).await();
      }
    }
  }
}
