// Relays TCP connections on loopback, and delays all bytes in both directions.
//
//   delay_relay PORT ROUND_TRIP_MS
//
// It prints its own port as JSON, connects each caller to PORT, and ends with
// its standard input. It answers each empty line there with the number of
// connections so far. It knows no protocol and does not limit the bandwidth.
#define _GNU_SOURCE
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "clocks.h"

// A direction stops reading while it holds kPiecesMax pieces.
enum { kPieceBytes = 256 << 10, kPiecesMax = 4096 };

// The result of one read.
struct piece {
  double due;
  ssize_t size;
  char* bytes;
};

// One direction of a connection. It owns both descriptors.
struct direction {
  int from, to;
  // The pieces [sent, received) wait in this ring.
  struct piece ring[kPiecesMax];
  long sent, received;
};

static double delay_seconds;

static void require(int condition, const char* what) {
  if (condition) return;
  perror(what);
  exit(1);
}

// Returns 0 when the sender has closed the connection.
static int receive_piece(struct direction* way) {
  char bytes[kPieceBytes];
  ssize_t size = read(way->from, bytes, sizeof bytes);
  if (size <= 0) return 0;
  char* copy = malloc(size);
  require(copy != NULL, "malloc");
  way->ring[way->received++ % kPiecesMax] =
      (struct piece){now() + delay_seconds, size, memcpy(copy, bytes, size)};
  return 1;
}

static void* forward(void* argument) {
  struct direction* way = argument;
  for (int open = 1; open || way->sent < way->received;) {
    long held = way->received - way->sent;
    struct piece* first = &way->ring[way->sent % kPiecesMax];
    double left = first->due - now();
    if (held && left <= 0) {
      if (send(way->to, first->bytes, first->size, MSG_NOSIGNAL) != first->size)
        open = 0;
      free(first->bytes);
      way->sent++;
      continue;
    }
    struct pollfd input = {open && held < kPiecesMax ? way->from : -1, POLLIN,
                           0};
    struct timespec wait = timespec_of(left);
    if (ppoll(&input, 1, held ? &wait : NULL, NULL) > 0)
      open = receive_piece(way);
  }
  shutdown(way->to, SHUT_WR);
  close(way->from);
  close(way->to);
  free(way);
  return NULL;
}

static void start_direction(int from, int to) {
  struct direction* way = calloc(1, sizeof *way);
  require(way != NULL, "calloc");
  way->from = dup(from);
  way->to = dup(to);
  require(way->from >= 0 && way->to >= 0, "dup");
  require(!setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)),
          "TCP_NODELAY");
  pthread_t thread;
  require(
      !pthread_create(&thread, NULL, forward, way) && !pthread_detach(thread),
      "starting a thread");
}

int main(int count, char** words) {
  if (count != 3) {
    fputs("usage: delay_relay PORT ROUND_TRIP_MS\n", stderr);
    return 64;
  }
  delay_seconds = atof(words[2]) / 2e3;
  require(!prctl(PR_SET_TIMERSLACK, 1), "timer slack");
  struct sockaddr_in address = {.sin_family = AF_INET,
                                .sin_addr = {htonl(INADDR_LOOPBACK)}};
  struct sockaddr* generic = (struct sockaddr*)&address;
  socklen_t size = sizeof address;
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  require(!bind(listener, generic, size) && !listen(listener, SOMAXCONN) &&
              !getsockname(listener, generic, &size),
          "listening");
  printf("{\"port\":%d}\n", ntohs(address.sin_port));
  fflush(stdout);
  address.sin_port = htons(atoi(words[1]));
  struct pollfd inputs[] = {{STDIN_FILENO, POLLIN, 0}, {listener, POLLIN, 0}};
  for (long connections = 0; poll(inputs, 2, -1) > 0;) {
    if (inputs[0].revents) {
      if (read(STDIN_FILENO, &(char){0}, 1) != 1) break;
      printf("{\"connections\":%ld}\n", connections);
      fflush(stdout);
      continue;
    }
    int caller = accept(listener, NULL, NULL);
    int server = socket(AF_INET, SOCK_STREAM, 0);
    require(caller >= 0 && server >= 0, "accepting");
    // If the server is down, the caller sees its connection close.
    if (!connect(server, generic, size)) {
      connections++;
      start_direction(caller, server);
      start_direction(server, caller);
    }
    close(caller);
    close(server);
  }
  return 0;
}
