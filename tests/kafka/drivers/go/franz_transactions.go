package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const fetchAttempts = 600

type franzTransactions struct {
	options
	client *kgo.Client
	failed atomic.Bool
}

func number(text string) int64 {
	value, err := strconv.ParseInt(text, 10, 64)
	check(err)
	return value
}

func (t *franzTransactions) note(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		t.failed.Store(true)
	}
}

func (t *franzTransactions) send(words []string) {
	t.client.Produce(context.Background(), &kgo.Record{
		Topic: words[1], Partition: int32(number(words[2])),
		Key: []byte(words[3]), Value: []byte(words[4]),
	}, func(stored *kgo.Record, err error) {
		if t.note(err); err == nil {
			emit("stored", fields{"value": words[4], "offset": stored.Offset})
		}
	})
}

// The library adds offsets only for a member of a group. From version 5 on,
// the request needs no AddOffsetsToTxn before it.
func (t *franzTransactions) addOffsets(offsets []string) error {
	id, epoch, err := t.client.ProducerID(context.Background())
	if err != nil {
		return err
	}
	request := kmsg.NewPtrTxnOffsetCommitRequest()
	request.TransactionalID, request.Group = t.TransactionalID, t.TransactionalID
	request.ProducerID, request.ProducerEpoch = id, epoch
	topic := kmsg.NewTxnOffsetCommitRequestTopic()
	topic.Topic = t.InputTopic
	for index, offset := range offsets {
		partition := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		partition.Partition, partition.Offset = int32(index), number(offset)
		topic.Partitions = append(topic.Partitions, partition)
	}
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(context.Background(), t.client)
	if err != nil {
		return err
	}
	for _, partition := range response.Topics[0].Partitions {
		err = errors.Join(err, kerr.ErrorForCode(partition.ErrorCode))
	}
	return err
}

func (t *franzTransactions) end(commit bool) bool {
	if commit {
		err := t.client.EndTransaction(context.Background(), kgo.TryCommit)
		if !errors.Is(err, kerr.OperationNotAttempted) &&
			!errors.Is(err, kerr.TransactionAbortable) {
			check(err)
			return true
		}
	}
	check(t.client.EndTransaction(context.Background(), kgo.TryAbort))
	return false
}

func (t *franzTransactions) fetch(count int64) ([]int64, error) {
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group, request.RequireStable = t.TransactionalID, true
	topic := kmsg.NewOffsetFetchRequestTopic()
	topic.Topic = t.InputTopic
	for index := range int32(count) {
		topic.Partitions = append(topic.Partitions, index)
	}
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(context.Background(), t.client)
	if err != nil {
		return nil, err
	}
	err = kerr.ErrorForCode(response.ErrorCode)
	offsets := make([]int64, count)
	for _, found := range response.Topics {
		for _, each := range found.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(each.ErrorCode))
			offsets[each.Partition] = max(each.Offset, 0)
		}
	}
	return offsets, err
}

func (t *franzTransactions) fetchStable(count int64) []int64 {
	offsets, err := t.fetch(count)
	for left := fetchAttempts; err != nil && left > 0; left-- {
		time.Sleep(50 * time.Millisecond)
		offsets, err = t.fetch(count)
	}
	check(err)
	return offsets
}

func franzTransact(o options) {
	t := franzTransactions{options: o, client: franzClient(o,
		kgo.TransactionalID(o.TransactionalID),
		kgo.TransactionTimeout(milliseconds(o.TransactionTimeoutMs)),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))}
	_, _, err := t.client.ProducerID(context.Background())
	check(err)
	emit("done", fields{"result": true})
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "begin":
			t.failed.Store(false)
			check(t.client.BeginTransaction())
		case "send":
			t.send(words)
		case "flush":
			t.note(t.client.Flush(context.Background()))
			if !t.failed.Load() {
				t.note(t.addOffsets(words[1:]))
			}
			emit("done", fields{"result": !t.failed.Load()})
		case "fetch":
			emit("done", fields{"result": t.fetchStable(number(words[1]))})
		default:
			emit("done", fields{"result": t.end(words[0] == "commit")})
		}
	}
	check(lines.Err())
}
