// Sends Produce requests with one record each, as cheaply as a client can: one
// thread, one prepared request for each connection, and one write and one read
// for each request. A client library would need more time than the broker.
//
//   kafka_request_client TOPIC SIZE ACKS CONNECTIONS SECONDS PORT...
//
// The ports are those of the partitions' leaders on 127.0.0.1, in the order of
// the partitions. Connections take the partitions in turn. Each has one request
// in flight. ACKS is 1 or -1. The client checks every response, and prints one
// JSON line.
//
// With CODEC=lz4 or CODEC=zstd in the environment, a request has 960 records.
// With 1 KiB each, that is a full batch of librdkafka. They are compressed
// before the time begins.
#include <arpa/inet.h>
#include <lz4frame.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zstd.h>

#include "clocks.h"
#include "sample_text.h"

enum { kConnectionsMax = 256, kValueMax = 4096, kTopicMax = 249 };
enum { kProduceVersion = 7, kTimeoutMs = 30000, kCorrelationAt = 8 };
enum { kLz4 = 3, kZstd = 4, kCompressedRecords = 960 };

struct shape {
  int codec, records, value_size;
};

struct buffer {
  int size;
  unsigned char bytes[kCompressedRecords * (kValueMax + 512)];
};

struct connection {
  int socket;
  uint32_t correlation;
  int64_t last_offset;
  struct buffer request, response;
};

static void require(int condition, const char* otherwise) {
  if (condition) return;
  fprintf(stderr, "%s\n", otherwise);
  exit(1);
}

static void store(unsigned char* at, int width, uint64_t value) {
  for (int i = 0; i < width; i++) at[i] = value >> 8 * (width - 1 - i);
}

static uint64_t load(const unsigned char* at, int width) {
  uint64_t value = 0;
  for (int i = 0; i < width; i++) value = value << 8 | at[i];
  return value;
}

// Appends an integer and returns the position after it.
static int put(struct buffer* b, int width, int64_t value) {
  store(b->bytes + b->size, width, value);
  return b->size += width;
}

static void put_string(struct buffer* b, const char* text) {
  put(b, 2, strlen(text));
  while (*text) put(b, 1, *text++);
}

static void put_varint(struct buffer* b, int value) {
  uint32_t rest = value < 0 ? -2 * value - 1 : 2 * value;
  for (; rest >= 128; rest >>= 7) put(b, 1, rest | 128);
  put(b, 1, rest);
}

// Fills the four bytes before `begin` with the number of bytes from there on.
static void close_length(struct buffer* b, int begin) {
  store(b->bytes + begin - 4, 4, b->size - begin);
}

static uint32_t crc32c(const unsigned char* bytes, int size) {
  uint32_t crc = ~0u;
  for (int i = 0; i < size; i++) {
    crc ^= bytes[i];
    for (int bit = 0; bit < 8; bit++) crc = crc >> 1 ^ (crc & 1) * 0x82f63b78u;
  }
  return ~crc;
}

static void put_record(struct buffer* b, int index, const char* value,
                       int value_size) {
  static struct buffer record;
  record.size = 0;
  put(&record, 1, 0);          // attributes
  put_varint(&record, 0);      // timestamp delta
  put_varint(&record, index);  // offset delta
  put_varint(&record, -1);     // no key
  put_varint(&record, value_size);
  for (int i = 0; i < value_size; i++) put(&record, 1, value[i]);
  put_varint(&record, 0);  // headers
  put_varint(b, record.size);
  for (int i = 0; i < record.size; i++) put(b, 1, record.bytes[i]);
}

// Both codecs have the default levels of Kafka's clients.
static void put_compressed(struct buffer* b, int codec,
                           const struct buffer* plain) {
  const LZ4F_preferences_t independent = {.frameInfo.blockMode =
                                              LZ4F_blockIndependent};
  void* to = b->bytes + b->size;
  size_t room = sizeof b->bytes - b->size;
  size_t size = codec == kLz4 ? LZ4F_compressFrame(to, room, plain->bytes,
                                                   plain->size, &independent)
                              : ZSTD_compress(to, room, plain->bytes,
                                              plain->size, ZSTD_CLEVEL_DEFAULT);
  require(codec == kLz4 ? !LZ4F_isError(size) : !ZSTD_isError(size),
          "the batch was not compressed");
  b->size += size;
}

static void put_records(struct buffer* b, struct shape shape) {
  static struct buffer plain;
  plain.size = 0;
  char* text = make_text(shape.records * shape.value_size);
  for (int i = 0; i < shape.records; i++)
    put_record(shape.codec ? &plain : b, i, text + i * shape.value_size,
               shape.value_size);
  free(text);
  if (shape.codec) put_compressed(b, shape.codec, &plain);
}

static void put_batch(struct buffer* b, struct shape shape) {
  put(b, 8, 0);  // base offset
  int counted = put(b, 4, 0);
  put(b, 4, -1);  // leader epoch
  put(b, 1, 2);   // format
  int checked = put(b, 4, 0);
  put(b, 2, shape.codec);        // attributes
  put(b, 4, shape.records - 1);  // last offset delta
  int64_t time_ms = seconds_of(CLOCK_REALTIME) * 1000;
  put(b, 8, time_ms);  // first timestamp
  put(b, 8, time_ms);  // largest timestamp
  put(b, 8, -1);       // producer id
  put(b, 2, -1);       // producer epoch
  put(b, 4, -1);       // sequence
  put(b, 4, shape.records);
  put_records(b, shape);
  close_length(b, counted);
  store(b->bytes + checked - 4, 4,
        crc32c(b->bytes + checked, b->size - checked));
}

static void put_request(struct buffer* b, const char* topic, int partition,
                        struct shape shape, int acks) {
  int frame = put(b, 4, 0);
  put(b, 2, 0);  // Produce
  put(b, 2, kProduceVersion);
  put(b, 4, 0);  // correlation id
  put_string(b, "bench");
  put(b, 2, -1);  // no transactional id
  put(b, 2, acks);
  put(b, 4, kTimeoutMs);
  put(b, 4, 1);  // topics
  put_string(b, topic);
  put(b, 4, 1);  // partitions
  put(b, 4, partition);
  int records = put(b, 4, 0);
  put_batch(b, shape);
  close_length(b, records);
  close_length(b, frame);
}

static int connect_to(int port) {
  struct sockaddr_in address = {.sin_family = AF_INET,
                                .sin_port = htons(port),
                                .sin_addr = {htonl(INADDR_LOOPBACK)}};
  int s = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  if (s < 0 || connect(s, (struct sockaddr*)&address, sizeof address) ||
      setsockopt(s, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on)) {
    perror("connecting to a leader");
    exit(1);
  }
  return s;
}

static void send_request(struct connection* c) {
  store(c->request.bytes + kCorrelationAt, 4, ++c->correlation);
  require(send(c->socket, c->request.bytes, c->request.size, MSG_NOSIGNAL) ==
              c->request.size,
          "the broker did not take a request");
}

// Reads what has arrived. Returns whether the response is complete.
static int receive_response(struct connection* c, int topic_size) {
  struct buffer* b = &c->response;
  ssize_t got = read(c->socket, b->bytes + b->size, sizeof b->bytes - b->size);
  require(got > 0, "the broker closed a connection");
  b->size += got;
  if (b->size < 4 || (uint64_t)b->size < 4 + load(b->bytes, 4)) return 0;
  // Length, correlation id, topic count, name, partition count and partition
  // come before the error code and the offset.
  int error_at = 4 + 4 + 4 + 2 + topic_size + 4 + 4;
  require(b->size >= error_at + 10 && load(b->bytes + 4, 4) == c->correlation,
          "a response does not belong to its request");
  int error = (int16_t)load(b->bytes + error_at, 2);
  if (error) {
    fprintf(stderr, "the broker answered with error code %d\n", error);
    exit(1);
  }
  int64_t offset = load(b->bytes + error_at + 2, 8);
  require(offset > c->last_offset, "the offsets of a partition do not rise");
  c->last_offset = offset;
  b->size = 0;
  return 1;
}

int main(int n, char** a) {
  require(n >= 7, "usage: see the first lines of kafka_request_client.c");
  const char* topic = a[1];
  int topic_size = strlen(topic), value_size = atoi(a[2]), count = atoi(a[4]);
  require(topic_size <= kTopicMax && value_size >= 0 &&
              value_size <= kValueMax && count > 0 && count <= kConnectionsMax,
          "the limits are 4,096 bytes in a record and 256 connections");
  struct shape shape = {.records = 1, .value_size = value_size};
  const char* codec = getenv("CODEC");
  if (codec && *codec) {
    require(!strcmp(codec, "lz4") || !strcmp(codec, "zstd"),
            "CODEC is lz4 or zstd");
    shape.codec = strcmp(codec, "lz4") ? kZstd : kLz4;
    shape.records = kCompressedRecords;
  }
  struct connection* connections = calloc(count, sizeof *connections);
  require(connections != NULL, "there is no memory for the connections");
  int poller = epoll_create1(0);
  for (int i = 0; i < count; i++) {
    struct connection* c = &connections[i];
    int partition = i % (n - 6);
    c->socket = connect_to(atoi(a[6 + partition]));
    c->last_offset = -1;
    put_request(&c->request, topic, partition, shape, atoi(a[3]));
    struct epoll_event event = {EPOLLIN, {.ptr = c}};
    require(!epoll_ctl(poller, EPOLL_CTL_ADD, c->socket, &event),
            "epoll refused a connection");
    // The first request of a connection is not measured.
    send_request(c);
    do {
      require(
          epoll_wait(poller, &event, 1, kTimeoutMs) > 0 && event.data.ptr == c,
          "the broker did not answer the first request");
    } while (!receive_response(c, topic_size));
  }

  double cpu = server_cpu_seconds(), begin = now(), end = begin + atof(a[5]);
  double own_cpu = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
  long answered = 0;
  for (int i = 0; i < count; i++) send_request(&connections[i]);
  for (int in_flight = count; in_flight > 0;) {
    struct epoll_event events[kConnectionsMax];
    int ready = epoll_wait(poller, events, count, kTimeoutMs);
    require(ready > 0, "the broker did not answer for 30 s");
    int more = now() < end;
    for (int i = 0; i < ready; i++) {
      if (!receive_response(events[i].data.ptr, topic_size)) continue;
      answered++;
      if (more) {
        send_request(events[i].data.ptr);
      } else {
        in_flight--;
      }
    }
  }
  double took = now() - begin;
  printf(
      "{\"requests/s\":%.0f,\"requests\":%ld,\"acked\":%ld,\"cpu s\":%.6f,"
      "\"client cpu s\":%.6f,\"records\":%ld,\"records/s\":%.0f}\n",
      answered / took, answered, (answered + count) * shape.records,
      server_cpu_seconds() - cpu,
      seconds_of(CLOCK_PROCESS_CPUTIME_ID) - own_cpu, answered * shape.records,
      answered * shape.records / took);
  return 0;
}
