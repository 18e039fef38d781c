# Reads dpkg's status file. Prints the versions of the compiler and of the
# packages whose headers Barnabas includes.
BEGIN {
  used = "^(clang-[0-9]+|linux-libc-dev|nlohmann-json3-dev|zlib1g-dev|lib(" \
    "absl|benchmark|c6|cjose|clang-(common|rt)-[0-9]+|cli11|event|gflags|" \
    "gmock|google-glog|grpc|grpc[+][+]|gtest|isal|jansson|lz4|protobuf|re2|" \
    "protoc|rocksdb|snappy|sqlite3|ssl|stdc[+][+]-[0-9]+|yaml-cpp|zstd)-dev)$"
}
/^Package:/ { name = $2 }
/^Version:/ && name ~ used { lines[name " " $2] }
# The version of the package clang, such as 1:14.0-55, names the default Clang.
/^Version:/ && name == "clang" {
  major = $2
  gsub(/^[0-9]+:|[.].*/, "", major)
}
END {
  for (line in lines) {
    if (line !~ /clang/ || line ~ "^[a-z-]+-" major "[- ]") print line
  }
}
