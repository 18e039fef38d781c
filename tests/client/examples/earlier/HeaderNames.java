import barnabas.v1.RecordOuterClass.Header;
import com.google.protobuf.ByteString;

/** Code for the protos of commit 8ccb8d7, in which these methods belong to the field `name`. */
final class HeaderNames {
  static Header copyName(Header header) {
    ByteString name = header.getNameBytes();
    return Header.newBuilder().setNameBytes(name).build();
  }
}
