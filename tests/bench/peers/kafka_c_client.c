// A minimal librdkafka client for side-by-side measurement: the fastest common
// Kafka client in C. One thread sends or reads, librdkafka's own threads work.
//
//   kafka_c_client produce BROKER TOPIC COUNT SIZE ACKS [KEYS]
//        (a delivery report for each record; KEYS: so many keys, hashed with
//        murmur2; without it librdkafka chooses partitions; with CONNECT_FIRST
//        in the environment, the first record of each partition is acknowledged
//        before the time begins; PER_CALL records go into one call; with TEXT,
//        records that are sent singly have varying JSON instead of one letter)
//   kafka_c_client paced   BROKER TOPIC RATE SECONDS SIZE   (idempotent, with
//        100,000 keys; prints percentiles of the time from when a record was
//        due until it is acknowledged)
//   kafka_c_client tail    BROKER TOPIC   (reads all partitions from their ends;
//        answers each line of standard input with the number of records so far)
//   kafka_c_client consume BROKER TOPIC COUNT   (in a new classic group)
//   kafka_c_client fetch   BROKER TOPIC COUNT   (all partitions, no group)
//   kafka_c_client e2e     BROKER TOPIC RATE SECONDS SIZE   (acks=1; sends to
//        partition 0 and fetches all, of which the others must be empty; prints
//        percentiles of send-to-receive time; in the environment, LINGER_MS is
//        1 by default, and WARM_SECONDS, which are left out, 2)
//   kafka_c_client gaps    BROKER TOPIC PARTITIONS RATE   (acks=all; for each
//        line of standard input it prints one line, like ../gap_client.cc but
//        without "replicas"; ends with standard input)
//   kafka_c_client leaders BROKER TOPIC
//        (leader, its port, replicas and in-sync replicas of each partition)
//   kafka_c_client count   BROKER TOPIC   (the sum of the high watermarks)
//   kafka_c_client create  BROKER TOPIC PARTITIONS REPLICAS ['SETTING=VALUE …']
//   kafka_c_client delete  BROKER TOPIC
//
// BROKER may be a list. CLIENT_SETTINGS in the environment has lines of the
// form NAME=VALUE, which replace the settings chosen here. Prints one JSON
// line, in which "cpu s" is the time of SERVER_PIDS (see clocks.h). Build:
// cc -O2 kafka_c_client.c -lrdkafka -lpthread
#include <librdkafka/rdkafka.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "clocks.h"
#include "sample_text.h"

enum { kTimeoutMs = 60000, kPartitionsMax = 10000, kBatch = 10000 };

static void fail(const char* what, const char* why) {
  fprintf(stderr, "%s: %s\n", what, why);
  exit(1);
}

static void check(rd_kafka_resp_err_t error, const char* what) {
  if (error) fail(what, rd_kafka_err2str(error));
}

// Acknowledgements of one partition, for `gaps`.
struct gap {
  long acked;
  double last, longest;
};

static long acked, failed;
static struct gap* gaps_of;
static int gaps_count;

static void on_delivery(rd_kafka_t* k, const rd_kafka_message_t* m, void* o) {
  (void)k, (void)o;
  if (m->err) {
    if (!failed++) fprintf(stderr, "produce: %s\n", rd_kafka_err2str(m->err));
    return;
  }
  acked++;
  if (m->partition < 0 || m->partition >= gaps_count) return;
  struct gap* g = &gaps_of[m->partition];
  double t = now();
  if (g->last > 0 && t - g->last > g->longest) g->longest = t - g->last;
  g->last = t;
  g->acked++;
}

static void set(rd_kafka_conf_t* c, const char* key, const char* value) {
  char e[256];
  if (rd_kafka_conf_set(c, key, value, e, sizeof e)) fail(key, e);
}

// Ends the name in NAME=VALUE, and returns the value.
static char* split_setting(char* setting) {
  char* sign = strchr(setting, '=');
  if (!sign) fail(setting, "a setting has the form NAME=VALUE");
  *sign = 0;
  return sign + 1;
}

static rd_kafka_t* open_client(rd_kafka_type_t type, rd_kafka_conf_t* c) {
  const char* given = getenv("CLIENT_SETTINGS");
  char *lines = strdup(given ? given : ""), e[256];
  for (char* line = strtok(lines, "\n"); line; line = strtok(NULL, "\n"))
    set(c, line, split_setting(line));
  free(lines);
  rd_kafka_t* k = rd_kafka_new(type, c, e, sizeof e);
  if (!k) fail("creating the client", e);
  return k;
}

static rd_kafka_t* open_producer(rd_kafka_conf_t* c) {
  rd_kafka_conf_set_dr_msg_cb(c, on_delivery);
  return open_client(RD_KAFKA_PRODUCER, c);
}

static const struct rd_kafka_metadata* describe(rd_kafka_t* k,
                                                rd_kafka_topic_t* t) {
  const struct rd_kafka_metadata* m;
  check(rd_kafka_metadata(k, 0, t, &m, 5000), "metadata");
  if (m->topic_cnt != 1) fail("metadata", "the response lacks the topic");
  check(m->topics[0].err, "metadata");
  return m;
}

static int partitions_of(rd_kafka_t* k, rd_kafka_topic_t* t) {
  return describe(k, t)->topics[0].partition_cnt;
}

static int64_t end_of(rd_kafka_t* k, const char* topic, int partition) {
  int64_t begin, end;
  check(rd_kafka_query_watermark_offsets(k, topic, partition, &begin, &end,
                                         kTimeoutMs),
        "listing offsets");
  return end;
}

// Sends records without keys in one call. Returns how many the client has taken.
static int produce_many(rd_kafka_topic_t* t, char* payload, int size, int count) {
  rd_kafka_message_t m[count];
  for (int i = 0; i < count; i++)
    m[i] = (rd_kafka_message_t){.payload = payload, .len = size};
  int taken = rd_kafka_produce_batch(t, RD_KAFKA_PARTITION_UA, 0, m, count);
  for (int i = 0; i < count; i++)
    if (m[i].err != RD_KAFKA_RESP_ERR__QUEUE_FULL) check(m[i].err, "produce");
  return taken;
}

// It is larger than a batch, so no codec finds a repeated record.
enum { kTextBytes = 4 << 20 };

static int produce(rd_kafka_conf_t* c, const char* topic, long count, int size,
                   const char* acks, long keys) {
  set(c, "acks", acks);
  set(c, "linger.ms", "5");
  set(c, "queue.buffering.max.messages", "500000");
  if (keys) set(c, "partitioner", "murmur2_random");
  rd_kafka_t* k = open_producer(c);
  rd_kafka_topic_t* t = rd_kafka_topic_new(k, topic, NULL);
  char *payload = malloc(size), key[32];
  memset(payload, 'x', size);
  char* text = getenv("TEXT") ? make_text(kTextBytes + size) : NULL;
  int early = getenv("CONNECT_FIRST") ? partitions_of(k, t) : 0;
  for (int i = 0; i < early; i++)
    if (rd_kafka_produce(t, i, 0, payload, size, NULL, 0, NULL))
      check(rd_kafka_last_error(), "produce");
  check(rd_kafka_flush(k, kTimeoutMs), "the first records");
  double cpu = server_cpu_seconds(), begin = now();
  long i = early;
  int per_call = getenv("PER_CALL") ? atoi(getenv("PER_CALL")) : 1;
  for (long calls = 1; per_call > 1 && i < count && !failed; calls++) {
    int wanted = count - i < per_call ? count - i : per_call;
    int taken = produce_many(t, payload, size, wanted);
    i += taken;
    if (taken < wanted || calls % 64 == 0) rd_kafka_poll(k, taken < wanted);
  }
  while (i < count && !failed) {
    if (text) payload = text + i * size % kTextBytes;
    int key_size = keys ? snprintf(key, sizeof key, "key-%ld", i % keys) : 0;
    if (!rd_kafka_produce(t, RD_KAFKA_PARTITION_UA, 0, payload, size,
                          keys ? key : NULL, key_size, NULL)) {
      i++;
      if (i % 1000 == 0) rd_kafka_poll(k, 0);
    } else if (rd_kafka_last_error() == RD_KAFKA_RESP_ERR__QUEUE_FULL) {
      rd_kafka_poll(k, 1);
    } else {
      check(rd_kafka_last_error(), "produce");
    }
  }
  check(rd_kafka_flush(k, kTimeoutMs), "the last records");
  double rate = (acked - early) / (now() - begin);
  printf(
      "{\"peer\":\"kafka+librdkafka\",\"work\":\"produce %d B, acks=%s\","
      "\"records/s\":%.0f,\"MB/s\":%.1f,\"acked\":%ld,\"failed\":%ld,"
      "\"cpu s\":%.6f}\n",
      size, acks, rate, rate * size / 1e6, acked, failed,
      server_cpu_seconds() - cpu);
  return failed || acked != count;
}

// Reads the records of `produce`, and checks that none is missing or repeated.
// The rate counts from the first record. The caller began at time `opened`,
// when the servers had used `cpu`.
static int read_records(rd_kafka_queue_t* q, long count, double opened,
                        double cpu) {
  static rd_kafka_message_t* m[kBatch];
  static int64_t next[kPartitionsMax];
  long n = 0, bytes = 0;
  double begin = 0, limit = now() + kTimeoutMs / 1e3;
  while (n < count && now() < limit) {
    // The call waits until it has all that it was asked for.
    long wanted = !n ? 1 : count - n < kBatch ? count - n : kBatch;
    ssize_t got = rd_kafka_consume_batch_queue(q, 100, m, wanted);
    for (ssize_t i = 0; i < got; i++) {
      if (m[i]->err) {
        fprintf(stderr, "consume: %s\n", rd_kafka_message_errstr(m[i]));
      } else {
        if (!begin) begin = now();
        if (m[i]->partition >= kPartitionsMax ||
            m[i]->offset != next[m[i]->partition]++ || !m[i]->len ||
            *(const char*)m[i]->payload != 'x')
          fail("consume", "a record is not the one that was sent");
        n++, bytes += m[i]->len;
      }
      rd_kafka_message_destroy(m[i]);
    }
  }
  double s = now() - begin;
  printf(
      "{\"peer\":\"kafka+librdkafka\",\"work\":\"consume\",\"records/s\":%.0f,"
      "\"MB/s\":%.1f,\"records\":%ld,\"bytes\":%ld,\"first s\":%.4f,"
      "\"cpu s\":%.6f}\n",
      n / s, bytes / s / 1e6, n, bytes, begin - opened,
      server_cpu_seconds() - cpu);
  if (n < count) fprintf(stderr, "%ld of %ld records arrived\n", n, count);
  return n < count;
}

static int consume(rd_kafka_conf_t* c, const char* topic, long count) {
  char group[64];
  snprintf(group, sizeof group, "g%ld-%d", (long)time(NULL), getpid());
  set(c, "group.id", group);
  set(c, "auto.offset.reset", "earliest");
  set(c, "enable.auto.commit", "false");
  set(c, "queued.max.messages.kbytes", "262144");
  double cpu = server_cpu_seconds(), opened = now();
  rd_kafka_t* k = open_client(RD_KAFKA_CONSUMER, c);
  rd_kafka_poll_set_consumer(k);
  rd_kafka_topic_partition_list_t* l = rd_kafka_topic_partition_list_new(1);
  rd_kafka_topic_partition_list_add(l, topic, RD_KAFKA_PARTITION_UA);
  check(rd_kafka_subscribe(k, l), "subscribing");
  int code = read_records(rd_kafka_queue_get_consumer(k), count, opened, cpu);
  rd_kafka_consumer_close(k);
  return code;
}

// Starts to fetch all partitions into one queue: partition 0 from `offset`, and
// the others from 0.
static rd_kafka_queue_t* start_fetching(rd_kafka_t* k, rd_kafka_topic_t* t,
                                        int partitions, int64_t offset) {
  rd_kafka_queue_t* q = rd_kafka_queue_new(k);
  for (int i = 0; i < partitions; i++)
    if (rd_kafka_consume_start_queue(t, i, i ? 0 : offset, q))
      check(rd_kafka_last_error(), "starting to fetch");
  return q;
}

static int fetch(rd_kafka_conf_t* c, const char* topic, long count) {
  // librdkafka pauses for up to a second when its queue is full, which would
  // slow down the faster broker.
  set(c, "queued.min.messages", "10000000");
  set(c, "queued.max.messages.kbytes", "2097151");
  rd_kafka_t* k = open_client(RD_KAFKA_CONSUMER, c);
  rd_kafka_topic_t* t = rd_kafka_topic_new(k, topic, NULL);
  int partitions = partitions_of(k, t);
  double cpu = server_cpu_seconds(), opened = now();
  return read_records(start_fetching(k, t, partitions, 0), count, opened, cpu);
}

static int tail(rd_kafka_conf_t* c, const char* topic) {
  static rd_kafka_message_t* m[kBatch];
  rd_kafka_t* k = open_client(RD_KAFKA_CONSUMER, c);
  rd_kafka_topic_t* t = rd_kafka_topic_new(k, topic, NULL);
  rd_kafka_queue_t* q = rd_kafka_queue_new(k);
  // librdkafka would look up RD_KAFKA_OFFSET_END after the first answer.
  // All lookups come first, because Kafka answers none while a fetch waits.
  int partitions = partitions_of(k, t);
  int64_t* ends = calloc(partitions, sizeof *ends);
  for (int i = 0; i < partitions; i++) ends[i] = end_of(k, topic, i);
  for (int i = 0; i < partitions; i++)
    if (rd_kafka_consume_start_queue(t, i, ends[i], q))
      check(rd_kafka_last_error(), "starting to fetch");
  free(ends);
  for (long n = 0;;) {
    ssize_t got = rd_kafka_consume_batch_queue(q, 20, m, kBatch);
    for (ssize_t i = 0; i < got; i++) {
      n += !m[i]->err;
      rd_kafka_message_destroy(m[i]);
    }
    char line[64];
    if (poll(&(struct pollfd){.events = POLLIN}, 1, 0) <= 0) continue;
    if (read(0, line, sizeof line) <= 0) return 0;
    printf("{\"records\":%ld}\n", n);
    fflush(stdout);
  }
}

// The record's element has the time at which it was due, and gets its latency.
static void on_paced(rd_kafka_t* k, const rd_kafka_message_t* m, void* o) {
  on_delivery(k, m, o);
  double* time = m->_private;
  if (time) *time = (now() - *time) * 1e3;
}

static int by_value(const void* a, const void* b) {
  return (*(const double*)a > *(const double*)b) -
         (*(const double*)a < *(const double*)b);
}

static int paced(rd_kafka_conf_t* c, const char* topic, double rate,
                 double seconds, int size) {
  set(c, "enable.idempotence", "true");
  set(c, "partitioner", "murmur2_random");
  set(c, "queue.buffering.max.messages", "1000000");
  rd_kafka_conf_set_dr_msg_cb(c, on_paced);
  rd_kafka_t* k = open_client(RD_KAFKA_PRODUCER, c);
  rd_kafka_topic_t* t = rd_kafka_topic_new(k, topic, NULL);
  char *payload = malloc(size), key[32];
  memset(payload, 'x', size);
  for (int i = partitions_of(k, t); i-- > 0;)
    if (rd_kafka_produce(t, i, 0, payload, size, NULL, 0, NULL))
      check(rd_kafka_last_error(), "produce");
  check(rd_kafka_flush(k, kTimeoutMs), "the first records");
  long count = (long)(rate * seconds);
  double *times = calloc(count, sizeof *times), cpu = server_cpu_seconds();
  double begin = now();
  for (long i = 0; i < count && !failed; i++) {
    times[i] = begin + i / rate;
    do rd_kafka_poll(k, now() < times[i]);
    while (now() < times[i]);
    int key_size = snprintf(key, sizeof key, "key-%ld", i % 100000);
    if (rd_kafka_produce(t, RD_KAFKA_PARTITION_UA, 0, payload, size, key,
                         key_size, &times[i]))
      check(rd_kafka_last_error(), "produce");
  }
  check(rd_kafka_flush(k, kTimeoutMs), "the last records");
  qsort(times, count, sizeof *times, by_value);
  printf("{\"p50 ms\":%.3f,\"p99 ms\":%.3f,\"acked\":%ld,\"cpu s\":%.6f}\n",
         times[count / 2], times[count * 99 / 100], acked,
         server_cpu_seconds() - cpu);
  return failed > 0;
}

static void print_gaps(void) {
  double t = now();
  printf("{\"acked\":[");
  for (int i = 0; i < gaps_count; i++)
    printf("%s%ld", i ? "," : "", gaps_of[i].acked);
  printf("],\"longestMs\":[");
  for (int i = 0; i < gaps_count; i++)
    printf("%s%.3f", i ? "," : "", gaps_of[i].longest * 1e3);
  printf("],\"openMs\":[");
  for (int i = 0; i < gaps_count; i++)
    printf("%s%.3f", i ? "," : "",
           gaps_of[i].last > 0 ? (t - gaps_of[i].last) * 1e3 : -1);
  printf("],\"failed\":%ld}\n", failed);
  fflush(stdout);
  for (int i = 0; i < gaps_count; i++)
    gaps_of[i].acked = 0, gaps_of[i].longest = 0;
}

// Answers the lines that have arrived. Returns 0 at the end of standard input.
static int answer(void) {
  char bytes[256];
  struct pollfd in = {0, POLLIN, 0};
  if (poll(&in, 1, 0) <= 0) return 1;
  ssize_t size = read(0, bytes, sizeof bytes);
  for (ssize_t i = 0; i < size; i++)
    if (bytes[i] == '\n') print_gaps();
  return size > 0;
}

static int gaps(rd_kafka_conf_t* c, const char* topic, int partitions,
                double rate) {
  set(c, "acks", "all");
  set(c, "linger.ms", "0");
  set(c, "enable.idempotence", "true");
  gaps_of = calloc(partitions, sizeof *gaps_of);
  gaps_count = partitions;
  rd_kafka_t* k = open_producer(c);
  rd_kafka_topic_t* t = rd_kafka_topic_new(k, topic, NULL);
  char value[100];
  memset(value, 'x', sizeof value);
  double begin = now();
  for (long i = 0; answer(); i++) {
    rd_kafka_produce(t, i % partitions, RD_KAFKA_MSG_F_COPY, value,
                     sizeof value, NULL, 0, NULL);
    do rd_kafka_poll(k, 1);
    while (now() < begin + (i + 1) / rate);
  }
  return 0;
}

static void print_ids(const char* name, const int32_t* ids, int count) {
  printf(",\"%s\":[", name);
  for (int i = 0; i < count; i++) printf("%s%d", i ? "," : "", ids[i]);
  printf("]");
}

static int port_of(const struct rd_kafka_metadata* m, int broker) {
  for (int i = 0; i < m->broker_cnt; i++)
    if (m->brokers[i].id == broker) return m->brokers[i].port;
  return -1;
}

static int leaders(rd_kafka_conf_t* c, const char* topic) {
  // Unlike a producer, a consumer does not create the topic that it asks for.
  rd_kafka_t* k = open_client(RD_KAFKA_CONSUMER, c);
  const struct rd_kafka_metadata* m =
      describe(k, rd_kafka_topic_new(k, topic, NULL));
  printf("{\"partitions\":[");
  for (int i = 0; i < m->topics[0].partition_cnt; i++) {
    const struct rd_kafka_metadata_partition* p = &m->topics[0].partitions[i];
    printf("%s{\"partition\":%d,\"leader\":%d", i ? "," : "", p->id, p->leader);
    printf(",\"port\":%d", port_of(m, p->leader));
    print_ids("replicas", p->replicas, p->replica_cnt);
    print_ids("isr", p->isrs, p->isr_cnt);
    printf("}");
  }
  printf("]}\n");
  return 0;
}

static int count_records(rd_kafka_conf_t* c, const char* topic) {
  rd_kafka_t* k = open_client(RD_KAFKA_CONSUMER, c);
  int partitions = partitions_of(k, rd_kafka_topic_new(k, topic, NULL));
  long total = 0;
  for (int i = 0; i < partitions; i++) total += end_of(k, topic, i);
  printf("{\"records\":%ld}\n", total);
  return 0;
}

// Waits for the result of creating or deleting one topic.
static int await_topic_result(rd_kafka_queue_t* q) {
  rd_kafka_event_t* event = rd_kafka_queue_poll(q, kTimeoutMs);
  if (!event) fail("changing the topic", "no answer");
  check(rd_kafka_event_error(event), "changing the topic");
  size_t count;
  const rd_kafka_topic_result_t** results =
      rd_kafka_event_type(event) == RD_KAFKA_EVENT_CREATETOPICS_RESULT
          ? rd_kafka_CreateTopics_result_topics(event, &count)
          : rd_kafka_DeleteTopics_result_topics(event, &count);
  for (size_t i = 0; i < count; i++)
    check(rd_kafka_topic_result_error(results[i]), "changing the topic");
  printf("{}\n");
  return 0;
}

static int create_topic(rd_kafka_conf_t* c, const char* name, int partitions,
                        int replicas, char* settings) {
  char e[256];
  rd_kafka_t* k = open_producer(c);
  rd_kafka_NewTopic_t* topic =
      rd_kafka_NewTopic_new(name, partitions, replicas, e, sizeof e);
  if (!topic) fail(name, e);
  for (char* setting = settings ? strtok(settings, " ") : NULL; setting;
       setting = strtok(NULL, " "))
    check(rd_kafka_NewTopic_set_config(topic, setting, split_setting(setting)),
          setting);
  rd_kafka_queue_t* q = rd_kafka_queue_new(k);
  rd_kafka_CreateTopics(k, &topic, 1, NULL, q);
  return await_topic_result(q);
}

static int delete_topic(rd_kafka_conf_t* c, const char* name) {
  rd_kafka_t* k = open_producer(c);
  rd_kafka_DeleteTopic_t* topic = rd_kafka_DeleteTopic_new(name);
  rd_kafka_queue_t* q = rd_kafka_queue_new(k);
  rd_kafka_DeleteTopics(k, &topic, 1, NULL, q);
  return await_topic_result(q);
}

static int e2e_size;
static double e2e_rate, e2e_seconds, e2e_begin;
static rd_kafka_t* e2e_producer;
static rd_kafka_topic_t* e2e_topic;

// Sends a record that begins with the time at which it was due.
static void e2e_send_one(double due) {
  char payload[e2e_size];
  memset(payload, 0, e2e_size);
  memcpy(payload, &due, sizeof due);
  if (rd_kafka_produce(e2e_topic, 0, RD_KAFKA_MSG_F_COPY, payload, e2e_size,
                       NULL, 0, NULL))
    check(rd_kafka_last_error(), "produce");
}

static void* e2e_send(void* unused) {
  (void)unused;
  // Like `barnabas bench e2e`, wake up when a record is due, not 50 us later.
  if (prctl(PR_SET_TIMERSLACK, 1) != 0) perror("timer slack");
  long total = (long)(e2e_rate * e2e_seconds);
  for (long i = 0; i < total; i++) {
    double due = e2e_begin + i / e2e_rate, t;
    while ((t = now()) < due) {
      struct timespec nap = {0, (long)((due - t) * 1e9)};
      nanosleep(&nap, NULL);
    }
    e2e_send_one(due);
    if (i % 100 == 0) rd_kafka_poll(e2e_producer, 0);
  }
  rd_kafka_flush(e2e_producer, 30000);
  return NULL;
}

// Sends records with the time 0, until one has arrived and the consumer has
// seen the end of each empty partition.
static void e2e_connect(rd_kafka_queue_t* q, int empty) {
  double limit = now() + kTimeoutMs / 1e3;
  for (int arrived = 0; !arrived || empty > 0;) {
    if (now() > limit) fail("end to end", "the consumer did not get ready");
    rd_kafka_message_t* m = rd_kafka_consume_queue(q, 20);
    if (!m) {
      e2e_send_one(0);
      continue;
    }
    if (!m->err) arrived = 1;
    if (m->err == RD_KAFKA_RESP_ERR__PARTITION_EOF && m->partition) empty--;
    rd_kafka_message_destroy(m);
  }
}

static int e2e(rd_kafka_conf_t* c, const char* topic) {
  const char *linger = getenv("LINGER_MS"), *warm = getenv("WARM_SECONDS");
  double warm_seconds = warm ? atof(warm) : 2;
  rd_kafka_conf_t* pc = rd_kafka_conf_dup(c);
  set(pc, "acks", "1");
  set(pc, "linger.ms", linger ? linger : "1");
  e2e_producer = open_producer(pc);
  e2e_topic = rd_kafka_topic_new(e2e_producer, topic, NULL);
  int partitions = partitions_of(e2e_producer, e2e_topic);
  if (partitions > 1) set(c, "enable.partition.eof", "true");
  rd_kafka_t* k = open_client(RD_KAFKA_CONSUMER, c);
  rd_kafka_topic_t* t = rd_kafka_topic_new(k, topic, NULL);
  rd_kafka_queue_t* q =
      start_fetching(k, t, partitions_of(k, t), end_of(e2e_producer, topic, 0));
  e2e_connect(q, partitions - 1);
  long total = (long)(e2e_rate * e2e_seconds), n = 0, kept = 0;
  double *took = malloc(sizeof(double) * total), cpu = 0, kept_since = 0;
  e2e_begin = now();
  pthread_t sender;
  pthread_create(&sender, NULL, e2e_send, NULL);
  double limit = now() + e2e_seconds + kTimeoutMs / 1e3;
  while (n < total && now() < limit) {
    rd_kafka_message_t* m = rd_kafka_consume_queue(q, 100);
    if (!m) continue;
    double due = 0, arrival = now();
    if (!m->err && m->len == (size_t)e2e_size)
      memcpy(&due, m->payload, sizeof due);
    if (due > 0) n++;
    if (due > e2e_begin + warm_seconds) {
      if (!kept) cpu = server_cpu_seconds(), kept_since = arrival;
      took[kept++] = (arrival - due) * 1e3;
    }
    rd_kafka_message_destroy(m);
  }
  double seconds = now() - kept_since;
  cpu = server_cpu_seconds() - cpu;
  pthread_join(sender, NULL);
  if (n < total || !kept || failed) {
    fprintf(stderr, "%ld of %ld records arrived, %ld after the warm-up\n", n,
            total, kept);
    return 1;
  }
  qsort(took, kept, sizeof *took, by_value);
  printf(
      "{\"peer\":\"kafka+librdkafka\",\"work\":\"end to end %d B at %.0f/s\","
      "\"p50 ms\":%.3f,\"p99 ms\":%.3f,\"p99.9 ms\":%.3f,\"records\":%ld,"
      "\"seconds\":%.6f,\"cpu s\":%.6f}\n",
      e2e_size, e2e_rate, took[kept / 2], took[(long)(kept * 0.99)],
      took[(long)(kept * 0.999)], n, seconds, cpu);
  return 0;
}

int main(int n, char** a) {
  if (n < 4) {
    fprintf(stderr, "usage: see the first lines of this file\n");
    return 64;
  }
  rd_kafka_conf_t* c = rd_kafka_conf_new();
  set(c, "bootstrap.servers", a[2]);
  if (!strcmp(a[1], "produce") && (n == 7 || n == 8))
    return produce(c, a[3], atol(a[4]), atoi(a[5]), a[6],
                   n == 8 ? atol(a[7]) : 0);
  if (!strcmp(a[1], "paced") && n == 7)
    return paced(c, a[3], atof(a[4]), atof(a[5]), atoi(a[6]));
  if (!strcmp(a[1], "tail")) return tail(c, a[3]);
  if (!strcmp(a[1], "leaders")) return leaders(c, a[3]);
  if (!strcmp(a[1], "consume") && n == 5) return consume(c, a[3], atol(a[4]));
  if (!strcmp(a[1], "fetch") && n == 5) return fetch(c, a[3], atol(a[4]));
  if (!strcmp(a[1], "count")) return count_records(c, a[3]);
  if (!strcmp(a[1], "create") && (n == 6 || n == 7))
    return create_topic(c, a[3], atoi(a[4]), atoi(a[5]), a[6]);
  if (!strcmp(a[1], "delete")) return delete_topic(c, a[3]);
  if (!strcmp(a[1], "e2e") && n == 7) {
    e2e_rate = atof(a[4]), e2e_seconds = atof(a[5]), e2e_size = atoi(a[6]);
    if (e2e_size < (int)sizeof(double)) fail("SIZE", "must be at least 8");
    return e2e(c, a[3]);
  }
  if (!strcmp(a[1], "gaps") && n == 6)
    return gaps(c, a[3], atoi(a[4]), atof(a[5]));
  return 64;
}
