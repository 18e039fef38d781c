package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func milliseconds(count int) time.Duration {
	return time.Duration(count) * time.Millisecond
}

func tlsSettings(o options) *tls.Config {
	authority, err := os.ReadFile(o.CA)
	check(err)
	settings := &tls.Config{RootCAs: x509.NewCertPool()}
	settings.RootCAs.AppendCertsFromPEM(authority)
	if o.Certificate != "" {
		pair, err := tls.LoadX509KeyPair(o.Certificate, o.Key)
		check(err)
		settings.Certificates = []tls.Certificate{pair}
	}
	return settings
}

func franzMechanism(o options) sasl.Mechanism {
	switch o.Mechanism {
	case "PLAIN":
		return plain.Auth{User: o.User, Pass: o.Password}.AsMechanism()
	case "SCRAM-SHA-256":
		return scram.Auth{User: o.User, Pass: o.Password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return scram.Auth{User: o.User, Pass: o.Password}.AsSha512Mechanism()
	}
	return oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		token, err := os.ReadFile(o.Password)
		return oauth.Auth{Token: string(token)}, err
	})
}

func franzClient(o options, settings ...kgo.Opt) *kgo.Client {
	settings = append(settings, kgo.SeedBrokers(o.brokers()...),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))
	if o.CA != "" {
		settings = append(settings, kgo.DialTLSConfig(tlsSettings(o)))
	}
	if o.Mechanism != "" {
		settings = append(settings, kgo.SASL(franzMechanism(o)))
	}
	if o.RequestTimeoutMs != 0 {
		// The client waits for the sum of the two timeouts.
		half := milliseconds(o.RequestTimeoutMs / 2)
		settings = append(settings, kgo.RequestTimeoutOverhead(half),
			kgo.ProduceRequestTimeout(half), kgo.FetchMaxWait(half),
			kgo.DialTimeout(2*half))
		// Tests of faults may kill a broker before its first answer. By default,
		// the client takes that for a missing login, and reports an error.
		settings = append(settings, kgo.AlwaysRetryEOF())
	}
	client, err := kgo.NewClient(settings...)
	check(err)
	// Otherwise the client repeats a failed handshake without end.
	if o.CA != "" {
		check(client.Ping(context.Background()))
	}
	return client
}

func franzProduce(o options) {
	settings := []kgo.Opt{
		kgo.ProducerBatchCompression(map[string]kgo.CompressionCodec{
			"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(),
			"snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(),
			"zstd": kgo.ZstdCompression()}[o.Compression]),
		kgo.ProducerOnDataLossDetected(func(topic string, partition int32) {
			emitError(fmt.Errorf("data loss in %s[%d]", topic, partition))
		}),
	}
	if o.BatchBytes != 0 {
		settings = append(settings, kgo.ProducerBatchMaxBytes(o.BatchBytes))
	}
	client := franzClient(o, settings...)
	defer client.Close()
	forEachInput(func(index int, r record) {
		sent := &kgo.Record{Topic: r.Topic, Key: toBytes(r.Key),
			Value: toBytes(r.Value), Timestamp: time.UnixMilli(r.TimestampMs)}
		for _, h := range r.Headers {
			sent.Headers = append(sent.Headers,
				kgo.RecordHeader{Key: h.Name, Value: []byte(h.Value)})
		}
		client.Produce(context.Background(), sent,
			func(stored *kgo.Record, err error) {
				if err != nil {
					emitError(err)
				} else {
					emitStored(index, stored.Partition, stored.Offset)
				}
			})
	})
	check(client.Flush(context.Background()))
}

// The offsets to commit. With BlockRebalanceOnPoll, the listeners do not run
// while the records of a poll are handled.
type franzOffsets map[string]map[int32]kgo.EpochOffset

func (offsets franzOffsets) listener(
	kind string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		changed := [][]any{}
		for topic, partitions := range topics {
			for _, partition := range partitions {
				changed = append(changed, []any{topic, partition})
				delete(offsets[topic], partition)
			}
			if len(offsets[topic]) == 0 {
				delete(offsets, topic)
			}
		}
		emit(kind, fields{"time": now(), "partitions": changed})
	}
}

// commit commits the offsets after these records, and those refused earlier.
func (offsets franzOffsets) commit(client *kgo.Client, fetches kgo.Fetches) {
	if fetches.NumRecords() == 0 {
		return
	}
	fetches.EachRecord(func(r *kgo.Record) {
		if offsets[r.Topic] == nil {
			offsets[r.Topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[r.Topic][r.Partition] =
			kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
	})
	began := now()
	client.CommitOffsetsSync(context.Background(), offsets, func(
		_ *kgo.Client, _ *kmsg.OffsetCommitRequest,
		response *kmsg.OffsetCommitResponse, err error) {
		committed := [][]any{}
		if err == nil {
			for _, topic := range response.Topics {
				for _, each := range topic.Partitions {
					err = errors.Join(err, kerr.ErrorForCode(each.ErrorCode))
					committed = append(committed, []any{topic.Topic,
						each.Partition,
						offsets[topic.Topic][each.Partition].Offset})
				}
			}
		}
		if err != nil {
			emit("refused", fields{"message": err.Error()})
		} else {
			emit("committed",
				fields{"began": began, "time": now(), "offsets": committed})
			clear(offsets)
		}
	})
}

func franzConsume(o options) {
	offsets := franzOffsets{}
	settings := []kgo.Opt{
		kgo.ConsumerGroup(o.Group), kgo.ConsumeTopics(o.Topics...),
		kgo.Rack(o.Rack), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		// By default it waits 30 minutes for a follower that is down.
		kgo.RecheckPreferredReplicaInterval(milliseconds(10000)),
		kgo.SessionTimeout(milliseconds(o.SessionTimeoutMs)),
		kgo.HeartbeatInterval(milliseconds(o.HeartbeatMs)),
		kgo.OnPartitionsAssigned(offsets.listener("assigned")),
		kgo.OnPartitionsRevoked(offsets.listener("revoked")),
		kgo.OnPartitionsLost(offsets.listener("revoked")),
	}
	switch o.Protocol {
	case "eager":
		settings = append(settings, kgo.Balancers(kgo.RangeBalancer()))
	case "consumer":
		settings = append(settings, kgo.ServerSideBalancer())
	}
	if o.ReadCommitted {
		settings = append(settings, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if o.Instance != "" {
		settings = append(settings, kgo.InstanceID(o.Instance))
	}
	client := franzClient(o, settings...)
	defer client.CloseAllowingRebalance()
	for running := untilInputEnds(); running.Err() == nil; {
		fetches := client.PollFetches(running)
		fetches.EachError(func(_ string, _ int32, err error) {
			// After the loss of its session, the member joins again.
			var lost *kgo.ErrGroupSession
			if errors.As(err, &lost) {
				fmt.Fprintln(os.Stderr, err)
			} else if !errors.Is(err, context.Canceled) {
				emitError(err)
			}
		})
		fetches.EachRecord(func(r *kgo.Record) {
			read := record{Topic: r.Topic, Key: toText(r.Key),
				Value: toText(r.Value), TimestampMs: r.Timestamp.UnixMilli()}
			for _, h := range r.Headers {
				read.Headers = append(read.Headers,
					header{h.Key, string(h.Value)})
			}
			emitRecord(read, r.Partition, r.Offset)
		})
		offsets.commit(client, fetches)
		client.AllowRebalance()
	}
}
