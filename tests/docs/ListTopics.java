import java.io.FileReader;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;

/** Prints the topics of a cluster: ListTopics ADDRESS SETTINGS-FILE */
public class ListTopics {
  public static void main(String[] args) throws Exception {
    var settings = new Properties();
    settings.load(new FileReader(args[1]));
    settings.put("bootstrap.servers", args[0]);
    try (var admin = Admin.create(settings)) {
      admin.listTopics().names().get().forEach(System.out::println);
    }
  }
}
