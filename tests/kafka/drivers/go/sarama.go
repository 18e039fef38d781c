package main

import (
	"time"

	"github.com/IBM/sarama"
)

func saramaProduce(o options) {
	settings := sarama.NewConfig()
	settings.Producer.Return.Successes = true
	// The default partitioner of sarama differs from that of Java.
	settings.Producer.Partitioner = sarama.NewMurmur2Partitioner
	check(settings.Producer.Compression.UnmarshalText([]byte(o.Compression)))
	producer, err := sarama.NewSyncProducer(o.brokers(), settings)
	check(err)
	var messages []*sarama.ProducerMessage
	forEachInput(func(_ int, r record) {
		sent := &sarama.ProducerMessage{Topic: r.Topic,
			Timestamp: time.UnixMilli(r.TimestampMs)}
		if r.Key != nil {
			sent.Key = sarama.StringEncoder(*r.Key)
		}
		if r.Value != nil {
			sent.Value = sarama.StringEncoder(*r.Value)
		}
		for _, h := range r.Headers {
			sent.Headers = append(sent.Headers, sarama.RecordHeader{
				Key: []byte(h.Name), Value: []byte(h.Value)})
		}
		messages = append(messages, sent)
	})
	check(producer.SendMessages(messages))
	for index, stored := range messages {
		emitStored(index, stored.Partition, stored.Offset)
	}
	check(producer.Close())
}

type saramaMember struct{}

func (saramaMember) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaMember) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (saramaMember) ConsumeClaim(session sarama.ConsumerGroupSession,
	claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		read := record{Topic: m.Topic, Key: toText(m.Key),
			Value: toText(m.Value), TimestampMs: m.Timestamp.UnixMilli()}
		for _, h := range m.Headers {
			read.Headers = append(read.Headers,
				header{string(h.Key), string(h.Value)})
		}
		emitRecord(read, m.Partition, m.Offset)
		session.MarkMessage(m, "")
	}
	return nil
}

func saramaConsume(o options) {
	settings := sarama.NewConfig()
	settings.Consumer.Offsets.Initial = sarama.OffsetOldest
	settings.Consumer.Return.Errors = true
	group, err := sarama.NewConsumerGroup(o.brokers(), o.Group, settings)
	check(err)
	go func() {
		for err := range group.Errors() {
			emitError(err)
		}
	}()
	for running := untilInputEnds(); running.Err() == nil; {
		check(group.Consume(running, o.Topics, saramaMember{}))
	}
	check(group.Close())
}
