// The drivers of franz-go, sarama and kafka-go. ../README.md describes their
// input and output.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

type options struct {
	Client, Bootstrap, Compression  string
	CA, Certificate, Key            string
	Mechanism, User, Password       string
	Group, Protocol, Instance, Rack string
	Queue                           string
	Topics                          []string
	TransactionalID                 string `json:"transactional_id"`
	TransactionTimeoutMs            int    `json:"transaction_timeout_ms"`
	InputTopic                      string `json:"input_topic"`
	ReadCommitted                   bool   `json:"read_committed"`
	BatchBytes                      int32  `json:"batch_bytes"`
	RecordsMax                      int32  `json:"records_max"`
	WorkMs                          int64  `json:"work_ms"`
	RequestTimeoutMs                int    `json:"request_timeout_ms"`
	SessionTimeoutMs                int    `json:"session_timeout_ms"`
	HeartbeatMs                     int    `json:"heartbeat_ms"`
}

func (o options) brokers() []string { return strings.Split(o.Bootstrap, ",") }

type header struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

type record struct {
	Topic       string
	TimestampMs int64
	Key, Value  *string
	Headers     []header
}

type fields map[string]any

var outputLock sync.Mutex

func emit(kind string, event fields) {
	outputLock.Lock()
	defer outputLock.Unlock()
	event["event"] = kind
	if err := json.NewEncoder(os.Stdout).Encode(event); err != nil {
		panic(err)
	}
}

func emitError(err error) { emit("error", fields{"message": err.Error()}) }

func emitStored(index int, partition int32, offset int64) {
	emit("stored",
		fields{"index": index, "partition": partition, "offset": offset})
}

func emitRecord(r record, partition int32, offset int64) {
	emit("record", fields{
		"topic": r.Topic, "partition": partition, "offset": offset,
		"timestampMs": r.TimestampMs, "key": r.Key, "value": r.Value,
		"headers": append([]header{}, r.Headers...)})
}

// check ends the program after an error.
func check(err error) {
	if err != nil {
		emitError(err)
		os.Exit(1)
	}
}

func toBytes(text *string) []byte {
	if text == nil {
		return nil
	}
	return []byte(*text)
}

func toText(data []byte) *string {
	if data == nil {
		return nil
	}
	text := string(data)
	return &text
}

// now returns the time of the clock that all processes share.
func now() int64 {
	var time unix.Timespec
	check(unix.ClockGettime(unix.CLOCK_MONOTONIC, &time))
	return time.Nano()
}

func forEachInput(send func(index int, r record)) {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20)
	for index := 0; lines.Scan(); index++ {
		var r record
		check(json.Unmarshal(lines.Bytes(), &r))
		send(index, r)
	}
	check(lines.Err())
}

// untilInputEnds returns a context that the end of the input cancels.
func untilInputEnds() context.Context {
	running, stop := context.WithCancel(context.Background())
	go func() {
		_, err := io.Copy(io.Discard, os.Stdin)
		check(err)
		stop()
	}()
	return running
}

func main() {
	o := options{Compression: "none"}
	check(json.Unmarshal([]byte(os.Args[1]), &o))
	driver := map[string]struct{ produce, consume func(options) }{
		"franz-go": {franzProduce, franzConsume},
		"sarama":   {saramaProduce, saramaConsume},
		"kafka-go": {kafkaGoProduce, kafkaGoConsume},
	}[o.Client]
	if o.TransactionalID != "" {
		franzTransact(o)
	} else if o.Queue != "" {
		franzWork(o)
	} else if o.Group == "" {
		driver.produce(o)
	} else {
		driver.consume(o)
	}
}
