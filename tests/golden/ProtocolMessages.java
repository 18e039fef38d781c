// Prints every served message of Kafka's protocol in every version, as Kafka's
// own classes encode it. README.md describes the columns.
import java.lang.reflect.ParameterizedType;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.StringJoiner;
import java.util.TreeMap;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.ShareFetchResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.protocol.types.Field;
import org.apache.kafka.common.protocol.types.RawTaggedField;
import org.apache.kafka.common.protocol.types.Schema;
import org.apache.kafka.common.protocol.types.TaggedFields;
import org.apache.kafka.common.protocol.types.Type;
import org.apache.kafka.common.record.internal.BaseRecords;
import org.apache.kafka.common.record.internal.MemoryRecords;

public class ProtocolMessages {
  static final int[] KEYS = {0, 1, 2, 3, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17,
      18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35,
      36, 37, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 55, 60, 61, 65, 66, 68,
      69, 74, 75, 76, 77, 78, 79, 90, 91, 92};

  enum Sample { DISTINCT, UNKNOWN_TAGS, DEFAULTS, NULL_VALUES, NULL_ARRAYS }

  final Sample sample;
  // Makes the values different.
  int count = 0;
  boolean flag = false;

  ProtocolMessages(Sample sample) { this.sample = sample; }

  boolean isDistinct() {
    return sample == Sample.DISTINCT || sample == Sample.UNKNOWN_TAGS;
  }

  // A value, and its text.
  record Value(Object object, String text) {
    Value(Object object) { this(object, object.toString()); }
  }

  Value structure(Class<?> javaType, Schema schema) throws Exception {
    var message = (Message) javaType.getConstructor().newInstance();
    // Barnabas has this default, because librdkafka fails on null.
    if (message instanceof FetchResponseData.PartitionData partition) {
      partition.setRecords(MemoryRecords.EMPTY);
    }
    // Kafka's default is null, which no version permits.
    if (message instanceof ShareFetchResponseData.PartitionData partition) {
      partition.setRecords(MemoryRecords.EMPTY);
    }
    var text = new StringJoiner(",", "{", "}");
    for (var bound : schema.fields()) {
      if (!(bound.def.type instanceof TaggedFields tagged)) {
        text.add(fill(message, bound.def));
        continue;
      }
      if (!isDistinct()) continue;
      for (Field field : new TreeMap<>(tagged.fields()).values()) {
        text.add(fill(message, field));
      }
      if (sample == Sample.UNKNOWN_TAGS) {
        message.unknownTaggedFields().add(new RawTaggedField(9, new byte[0]));
        message.unknownTaggedFields().add(new RawTaggedField(300, bytes("?")));
      }
    }
    return new Value(message, text.toString());
  }

  // Sets a field. Returns its name and value, which matter only if distinct.
  String fill(Message message, Field field) throws Exception {
    java.lang.reflect.Field member = null;
    for (var candidate : message.getClass().getDeclaredFields()) {
      if (candidate.getName().equalsIgnoreCase(field.name.replace("_", ""))) {
        member = candidate;
      }
    }
    member.setAccessible(true);
    Type type = field.type;
    if (type.isNullable() && (sample == Sample.NULL_ARRAYS
        || sample == Sample.NULL_VALUES && !type.isArray())) {
      member.set(message, null);
      return "";
    }
    Value value;
    if (type.isArray()) {
      Type element = type.arrayElementType().get();
      if (!isDistinct() && !(element instanceof Schema)) return "";
      if (!isDistinct() && member.get(message) == null) return "";
      value = array(member, element);
    } else {
      if (!isDistinct()) return "";
      value = single(member.getType(), type);
    }
    member.set(message, value.object);
    return field.name + "=" + value.text;
  }

  @SuppressWarnings("unchecked")
  Value array(java.lang.reflect.Field member, Type element) throws Exception {
    boolean isList = member.getType() == List.class;
    var array = isList ? new ArrayList<Object>()
        : (Collection<Object>) member.getType().getConstructor().newInstance();
    var generic = (ParameterizedType) (isList ? member.getGenericType()
        : member.getType().getGenericSuperclass());
    var text = new StringJoiner(",", "[", "]");
    for (int i = element instanceof Schema ? 1 : 2; i > 0; i--) {
      Value value =
          single((Class<?>) generic.getActualTypeArguments()[0], element);
      array.add(value.object);
      text.add(value.text);
    }
    return new Value(array, text.toString());
  }

  Value single(Class<?> javaType, Type type) throws Exception {
    if (type instanceof Schema schema) return structure(javaType, schema);
    int n = ++count;
    if (javaType == boolean.class) return new Value(flag = !flag);
    if (type == Type.INT8) return new Value((byte) -n);
    if (javaType == short.class) return new Value((short) (n << 8 | 0x80));
    if (type == Type.UINT16) return new Value(n | 0x8000);
    if (javaType == int.class || javaType == Integer.class) {
      return new Value(-(n << 16));
    }
    if (javaType == long.class || javaType == Long.class) {
      return new Value((long) n << 32 | 0x80);
    }
    if (javaType == double.class) return new Value(n + 0.1);
    if (javaType == Uuid.class) return new Value(new Uuid(n, -n));
    String text = "v" + n;
    if (javaType == String.class) return new Value(text);
    if (javaType == byte[].class) return new Value(bytes(text), text);
    if (javaType == BaseRecords.class) {
      return new Value(
          MemoryRecords.readableRecords(ByteBuffer.wrap(bytes(text))), text);
    }
    throw new IllegalArgumentException("no value for " + javaType);
  }

  static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  static void print(Message empty, Schema schema, short key, short version)
      throws Exception {
    var line = new StringJoiner(" ");
    line.add(empty.getClass().getSimpleName().replace("Data", ""));
    line.add(key + " " + version);
    String values = null;
    for (Sample sample : Sample.values()) {
      Value value =
          new ProtocolMessages(sample).structure(empty.getClass(), schema);
      if (sample == Sample.DISTINCT) values = value.text;
      var message = (Message) value.object;
      var cache = new ObjectSerializationCache();
      var buffer = ByteBuffer.allocate(message.size(cache, version));
      message.write(new ByteBufferAccessor(buffer), cache, version);
      line.add("x" + HexFormat.of().formatHex(buffer.array()));
    }
    System.out.println(line.add(values));
  }

  public static void main(String[] arguments) throws Exception {
    for (int key : KEYS) {
      var api = ApiKeys.forId(key);
      var type = api.messageType;
      // The later versions of this request are for Kafka's own brokers.
      int newest =
          api == ApiKeys.ADD_PARTITIONS_TO_TXN ? 3 : api.latestVersion(false);
      for (short version = api.oldestVersion(); version <= newest; version++) {
        print(type.newRequest(), type.requestSchemas()[version], api.id,
            version);
        print(type.newResponse(), type.responseSchemas()[version], api.id,
            version);
      }
    }
  }
}
