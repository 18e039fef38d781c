// Measures transactions with librdkafka.
//
//   kafka_transaction_client commit BROKER TOPIC PRODUCERS SECONDS
//        (each producer commits 10 records to 3 partitions, again and again)
//   kafka_transaction_client bulk BROKER TOPIC COUNT SIZE
//        (commits every 100 ms)
//   kafka_transaction_client mixed BROKER TOPIC COUNT SIZE
//        (commits COUNT records in transactions of 1,000, and aborts each tenth
//        transaction)
//   kafka_transaction_client read BROKER TOPIC COUNT
//        (reads with read_committed, and fails on an aborted record)
//
// Prints one JSON line. Build: cc -O2 FILE -lrdkafka -lpthread
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "clocks.h"

enum { kTimeoutMs = 60000, kProducersMax = 256, kBatch = 10000 };
enum { kCommitted = 'x', kAborted = 'a' };

static const char *brokers, *topic;

static void fail(const char* what, const char* why) {
  fprintf(stderr, "%s: %s\n", what, why);
  exit(1);
}

static void check(rd_kafka_error_t* error, const char* what) {
  if (error) fail(what, rd_kafka_error_string(error));
}

// `settings` has names and values in turn, and ends with NULL.
static rd_kafka_t* open_client(rd_kafka_type_t type, const char** settings) {
  char e[256];
  rd_kafka_conf_t* c = rd_kafka_conf_new();
  if (rd_kafka_conf_set(c, "bootstrap.servers", brokers, e, sizeof e) ||
      rd_kafka_conf_set(c, "socket.nagle.disable", "true", e, sizeof e))
    fail("settings", e);
  for (; *settings; settings += 2)
    if (rd_kafka_conf_set(c, settings[0], settings[1], e, sizeof e))
      fail(settings[0], e);
  rd_kafka_t* k = rd_kafka_new(type, c, e, sizeof e);
  if (!k) fail("creating the client", e);
  return k;
}

static int partitions_of(rd_kafka_t* k, rd_kafka_topic_t* t) {
  const struct rd_kafka_metadata* m;
  if (rd_kafka_metadata(k, 0, t, &m, kTimeoutMs) || m->topics[0].err)
    fail(topic, "no metadata");
  return m->topics[0].partition_cnt;
}

struct producer {
  rd_kafka_t* k;
  rd_kafka_topic_t* t;
  pthread_t thread;
  double until;
  long commits;
};

static struct producer open_producer(int number) {
  char id[64];
  snprintf(id, sizeof id, "bench-%ld-%d-%d", (long)time(NULL), getpid(),
           number);
  struct producer p = {
      .k = open_client(RD_KAFKA_PRODUCER,
                       (const char*[]){"transactional.id", id, NULL})};
  p.t = rd_kafka_topic_new(p.k, topic, NULL);
  // Without it, librdkafka asks for the leaders only after a second.
  partitions_of(p.k, p.t);
  check(rd_kafka_init_transactions(p.k, kTimeoutMs), "init");
  return p;
}

static void send_one(struct producer* p, int partition, char* value, int size) {
  while (rd_kafka_produce(p->t, partition, 0, value, size, NULL, 0, NULL)) {
    if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL)
      fail("produce", rd_kafka_err2str(rd_kafka_last_error()));
    rd_kafka_poll(p->k, 1);
  }
}

static void commit_small(struct producer* p) {
  char value[100];
  memset(value, kCommitted, sizeof value);
  check(rd_kafka_begin_transaction(p->k), "begin");
  for (int i = 0; i < 10; i++) send_one(p, i % 3, value, sizeof value);
  check(rd_kafka_commit_transaction(p->k, -1), "commit");
}

static void* commit_until(void* argument) {
  struct producer* p = argument;
  for (; now() < p->until; p->commits++) commit_small(p);
  return NULL;
}

static void commit(int count, double seconds) {
  static struct producer all[kProducersMax];
  if (count < 1 || count > kProducersMax) fail("PRODUCERS", "out of range");
  for (int i = 0; i < count; i++) {
    all[i] = open_producer(i);
    commit_small(&all[i]);
  }
  double cpu = server_cpu_seconds(), begin = now();
  for (int i = 0; i < count; i++) {
    all[i].until = begin + seconds;
    if (pthread_create(&all[i].thread, NULL, commit_until, &all[i]))
      fail("starting a thread", "failed");
  }
  long commits = 0;
  for (int i = 0; i < count; i++) {
    pthread_join(all[i].thread, NULL);
    commits += all[i].commits;
  }
  printf("{\"rate\":%.2f,\"records\":%ld,\"cpu s\":%.6f}\n",
         commits / (now() - begin), 10 * (commits + count),
         server_cpu_seconds() - cpu);
}

static void bulk(long count, int size) {
  struct producer p = open_producer(0);
  char* value = memset(malloc(size), kCommitted, size);
  commit_small(&p);
  double begin = now();
  for (long sent = 0; sent < count;) {
    check(rd_kafka_begin_transaction(p.k), "begin");
    for (double until = now() + 0.1; sent < count && now() < until; sent++)
      send_one(&p, RD_KAFKA_PARTITION_UA, value, size);
    check(rd_kafka_commit_transaction(p.k, -1), "commit");
  }
  printf("{\"rate\":%.0f,\"records\":%ld}\n", count / (now() - begin),
         count + 10);
}

static void mixed(long count, int size) {
  struct producer p = open_producer(0);
  int partitions = partitions_of(p.k, p.t);
  char* value = malloc(size);
  for (long number = 1, sent = 0; sent < count; number++) {
    int aborts = number % 10 == 0;
    memset(value, aborts ? kAborted : kCommitted, size);
    check(rd_kafka_begin_transaction(p.k), "begin");
    for (int i = 0; i < 1000 && sent < count; i++, sent += !aborts)
      send_one(&p, i % partitions, value, size);
    // An abort would discard the records that are not sent yet.
    if (rd_kafka_flush(p.k, kTimeoutMs)) fail("flush", "timed out");
    check(aborts ? rd_kafka_abort_transaction(p.k, -1)
                 : rd_kafka_commit_transaction(p.k, -1),
          "ending the transaction");
  }
  printf("{\"records\":%ld}\n", count);
}

static void read_committed(long count) {
  static rd_kafka_message_t* m[kBatch];
  // librdkafka pauses for up to a second when its queue is full.
  rd_kafka_t* k = open_client(
      RD_KAFKA_CONSUMER,
      (const char*[]){"isolation.level", "read_committed",
                      "queued.min.messages", "10000000",
                      "queued.max.messages.kbytes", "2097151", NULL});
  rd_kafka_topic_t* t = rd_kafka_topic_new(k, topic, NULL);
  rd_kafka_queue_t* q = rd_kafka_queue_new(k);
  for (int i = partitions_of(k, t); i-- > 0;)
    if (rd_kafka_consume_start_queue(t, i, 0, q))
      fail("starting to fetch", rd_kafka_err2str(rd_kafka_last_error()));
  double begin = 0, limit = now() + kTimeoutMs / 1e3;
  for (long n = 0; n < count;) {
    if (now() > limit) fail("read", "records are missing");
    long wanted = !n ? 1 : count - n < kBatch ? count - n : kBatch;
    ssize_t got = rd_kafka_consume_batch_queue(q, 100, m, wanted);
    for (ssize_t i = 0; i < got; i++, n++) {
      if (m[i]->err) fail("read", rd_kafka_message_errstr(m[i]));
      if (!m[i]->len || *(const char*)m[i]->payload != kCommitted)
        fail("read", "a record was not committed");
      if (!begin) begin = now();
      rd_kafka_message_destroy(m[i]);
    }
  }
  printf("{\"rate\":%.0f}\n", count / (now() - begin));
}

int main(int n, char** a) {
  const char* work = n > 4 ? a[1] : "";
  if (n > 4) brokers = a[2], topic = a[3];
  if (!strcmp(work, "commit") && n == 6) {
    commit(atoi(a[4]), atof(a[5]));
  } else if (!strcmp(work, "bulk") && n == 6) {
    bulk(atol(a[4]), atoi(a[5]));
  } else if (!strcmp(work, "mixed") && n == 6) {
    mixed(atol(a[4]), atoi(a[5]));
  } else if (!strcmp(work, "read") && n == 5) {
    read_committed(atol(a[4]));
  } else {
    fail("usage", "see the first lines of this file");
  }
  return 0;
}
