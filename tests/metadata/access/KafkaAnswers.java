// Prints kafka_answers.txt: what Kafka 4.3.1 decides for random sets of ACLs.
//
//   java -cp "$HOME/.cache/barnabas/peers/kafka/libs/*" KafkaAnswers.java
//
// The numbers are those of Kafka's protocol. The lines are:
//
//   set                         removes all ACLs
//   acl PRINCIPAL HOST PERMISSION OPERATION TYPE PATTERN NAME
//   caller PRINCIPAL HOST BIT   BIT is 1 if it may write some topic
//   ask TYPE (NAME BITS)...     the operations that this caller may carry out
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.authorizer.AuthorizationResult;

public class KafkaAnswers {
  static final Random RANDOM = new Random(1);
  // Names such as "*a" are left out: Kafka does not apply the wildcard to them,
  // and Barnabas does.
  static final String[] NAMES = {"a", "ab", "abc", "ac", "b", "*", "a*"};
  static final String CLUSTER = "kafka-cluster";

  record Caller(
      KafkaPrincipal principal, InetAddress clientAddress, String listenerName,
      SecurityProtocol securityProtocol, int requestType, int requestVersion,
      String clientId, int correlationId)
      implements AuthorizableRequestContext {}

  @SafeVarargs
  static <T> T pick(T... choices) {
    return choices[RANDOM.nextInt(choices.length)];
  }

  static void addAcl(StandardAuthorizer authorizer) {
    var type = ResourceType.fromCode(pick(2, 2, 2, 2, 3, 4, 5).byteValue());
    boolean cluster = type == ResourceType.CLUSTER;
    var acl = new StandardAcl(
        type, cluster ? CLUSTER : pick(NAMES),
        cluster ? PatternType.LITERAL
                : pick(PatternType.LITERAL, PatternType.PREFIXED),
        "User:" + pick("al", "alice", "ANONYMOUS", "*", "*"),
        pick("*", "*", "10.0.0.1", "10.0.0.11"),
        AclOperation.fromCode(
            pick(2, 2, 3, 4, 4, 4, 5, 6, 7, 8, 9, 10, 11, 12).byteValue()),
        AclPermissionType.fromCode(pick(2, 3, 3).byteValue()));
    if (authorizer.acls(acl.toBinding().toFilter()).iterator().hasNext()) {
      return;
    }
    authorizer.addAcl(Uuid.randomUuid(), acl);
    System.out.printf(
        "acl %s %s %d %d %d %d %s%n", acl.principal(), acl.host(),
        acl.permissionType().code(), acl.operation().code(), type.code(),
        acl.patternType().code(), acl.resourceName());
  }

  static void ask(StandardAuthorizer authorizer, Caller caller,
                  ResourceType type, String... names) {
    System.out.print("ask " + type.code());
    for (String name : names) {
      var resource = new ResourcePattern(type, name, PatternType.LITERAL);
      int bits = 0;
      for (byte code = 3; code <= 12; code++) {
        var action =
            new Action(AclOperation.fromCode(code), resource, 1, false, false);
        if (authorizer.authorize(caller, List.of(action))
                .contains(AuthorizationResult.ALLOWED)) {
          bits |= 1 << code;
        }
      }
      System.out.print(" " + name + " " + bits);
    }
    System.out.println();
  }

  public static void main(String[] arguments) throws Exception {
    for (int set = 0; set < 40; set++) {
      System.out.println("set");
      var authorizer = new StandardAuthorizer();
      authorizer.configure(Map.of());
      authorizer.withPluginMetrics(
          new PluginMetricsImpl(new Metrics(), Map.of()));
      authorizer.completeInitialLoad();
      for (int i = 0; i < set; i++) addAcl(authorizer);
      for (String user : List.of("al", "alice", "ANONYMOUS")) {
        String host = pick("10.0.0.1", "10.0.0.11");
        var caller = new Caller(
            new KafkaPrincipal("User", user), InetAddress.getByName(host), "",
            SecurityProtocol.SSL, 0, 0, "", 0);
        var writes = authorizer.authorizeByResourceType(
            caller, AclOperation.WRITE, ResourceType.TOPIC);
        System.out.printf("caller User:%s %s %d%n", user, host,
                          writes == AuthorizationResult.ALLOWED ? 1 : 0);
        ask(authorizer, caller, ResourceType.TOPIC, NAMES);
        ask(authorizer, caller, ResourceType.GROUP, NAMES);
        ask(authorizer, caller, ResourceType.CLUSTER, CLUSTER);
        ask(authorizer, caller, ResourceType.TRANSACTIONAL_ID, NAMES);
      }
    }
  }
}
