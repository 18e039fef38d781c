// Prints the records of classic groups as Kafka's own classes encode them.
//
// The lines have the format of GroupRecords.java. No broker is needed.
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Assignment;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRecord;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordSerde;
import org.apache.kafka.coordinator.group.generated.GroupMetadataKey;
import org.apache.kafka.coordinator.group.generated.GroupMetadataValue;
import org.apache.kafka.coordinator.group.generated.GroupMetadataValue.MemberMetadata;
import org.apache.kafka.server.common.ApiMessageAndVersion;

public class ClassicRecords {
  // `version` is that of the subscription and the assignment.
  static MemberMetadata member(String id, String instance, int version) {
    var owned = List.of(new TopicPartition("orders", version),
        new TopicPartition("orders", 7));
    var subscription = new Subscription(List.of("orders", "refunds"),
        version == 0 ? null : ByteBuffer.wrap(new byte[] {1, 2}), owned, 4,
        Optional.of("east"));
    return new MemberMetadata().setMemberId(id).setGroupInstanceId(instance)
        .setClientId("client-" + id).setClientHost("/192.0.2.1")
        .setRebalanceTimeout(300000).setSessionTimeout(45000)
        .setSubscription(Utils.toArray(ConsumerProtocol.serializeSubscription(
            subscription, (short) version)))
        .setAssignment(Utils.toArray(ConsumerProtocol.serializeAssignment(
            new Assignment(owned), (short) version)));
  }

  static void print(String group, GroupMetadataValue value) {
    var record = CoordinatorRecord.record(
        new GroupMetadataKey().setGroup(group),
        new ApiMessageAndVersion(value, (short) 3));
    var serde = new GroupCoordinatorRecordSerde();
    var hex = HexFormat.of();
    System.out.println(Utils.abs(group.hashCode()) % 50 + "\t"
        + hex.formatHex(serde.serializeKey(record)) + "\t"
        + hex.formatHex(serde.serializeValue(record)) + "\t" + record.key()
        + " " + value);
  }

  public static void main(String[] arguments) {
    print("billing", new GroupMetadataValue().setProtocolType("consumer")
        .setGeneration(5).setProtocol("range").setLeader("b")
        .setCurrentStateTimestamp(1700000000000L)
        .setMembers(List.of(member("a", null, 0), member("b", "pod-1", 3))));
    print("workers", new GroupMetadataValue().setProtocolType("connect")
        .setGeneration(6).setProtocol(null).setLeader(null)
        .setCurrentStateTimestamp(1700000000001L));
  }
}
