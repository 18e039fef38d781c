package main

import (
	"context"
	"log"
	"time"

	"github.com/segmentio/kafka-go"
)

func kafkaGoProduce(o options) {
	writer := &kafka.Writer{
		Addr:         kafka.TCP(o.brokers()...),
		Balancer:     kafka.Murmur2Balancer{},
		RequiredAcks: kafka.RequireAll,
		BatchTimeout: 10 * time.Millisecond,
		Completion: func(messages []kafka.Message, err error) {
			check(err)
			for _, m := range messages {
				emitStored(m.WriterData.(int), int32(m.Partition), m.Offset)
			}
		},
	}
	check(writer.Compression.UnmarshalText([]byte(o.Compression)))
	var messages []kafka.Message
	forEachInput(func(index int, r record) {
		sent := kafka.Message{Topic: r.Topic, Key: toBytes(r.Key),
			Value: toBytes(r.Value), Time: time.UnixMilli(r.TimestampMs),
			WriterData: index}
		for _, h := range r.Headers {
			sent.Headers = append(sent.Headers,
				kafka.Header{Key: h.Name, Value: []byte(h.Value)})
		}
		messages = append(messages, sent)
	})
	check(writer.WriteMessages(context.Background(), messages...))
	check(writer.Close())
}

func kafkaGoConsume(o options) {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: o.brokers(), GroupID: o.Group, GroupTopics: o.Topics,
		// To stop, the client waits for its last fetch.
		MaxWait: time.Second, CommitInterval: time.Second,
		ErrorLogger: kafka.LoggerFunc(log.Printf),
	})
	running := untilInputEnds()
	for {
		m, err := reader.ReadMessage(running)
		if running.Err() != nil {
			break
		}
		check(err)
		read := record{Topic: m.Topic, Key: toText(m.Key),
			Value: toText(m.Value), TimestampMs: m.Time.UnixMilli()}
		for _, h := range m.Headers {
			read.Headers = append(read.Headers, header{h.Key, string(h.Value)})
		}
		emitRecord(read, int32(m.Partition), m.Offset)
	}
	check(reader.Close())
}
