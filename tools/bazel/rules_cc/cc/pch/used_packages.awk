# Reads dpkg's status file. Prints the versions of the compiler and of the
# packages whose headers Barnabas includes.
BEGIN {
  used = "^(clang-[0-9]+|linux-libc-dev|zlib1g-dev|lib(" \
    "absl|benchmark|c6|cjose|clang-(common|rt)-[0-9]+|cli11|event|gflags|" \
    "gmock|google-glog|grpc|grpc[+][+]|gtest|isal|jansson|lz4|protobuf|re2|" \
    "rocksdb|snappy|sqlite3|ssl|stdc[+][+]-[0-9]+|yaml-cpp|zstd)-dev)$"
}
/^Package:/ { name = $2 }
/^Version:/ && name ~ used { print name, $2 }
