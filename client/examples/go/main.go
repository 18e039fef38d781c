// Produces, reads and consumes, also in transactions, and works on a queue. One
// address is enough, and brokers may fail meanwhile.
package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "example/barnabas/v1"
)

var (
	addresses []string
	broker    *grpc.ClientConn
	failures  int // Since the last success.
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// token is sent with each call, unless it is empty.
type token string

func (token) RequireTransportSecurity() bool { return false }

func (t token) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	if t == "" {
		return nil, nil
	}
	return map[string]string{"authorization": "Bearer " + string(t)}, nil
}

// connect uses the next address. Behind a load balancer, a new connection to
// the same address reaches another broker.
func connect() {
	var err error
	broker, err = grpc.NewClient("passthrough:///"+addresses[0],
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithPerRPCCredentials(token(os.Getenv("BARNABAS_TOKEN"))),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second}), // Detects a silent broker.
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(33<<20)))
	check(err)
	addresses = append(addresses[1:], addresses[0])
}

// retry calls attempt until it succeeds, each time with a new connection.
func retry(attempt func() error) {
	for err := attempt(); err != nil; err = attempt() {
		temporary := []codes.Code{codes.Unavailable, codes.DeadlineExceeded, codes.Aborted}
		if failures++; failures > 150 || !slices.Contains(temporary, status.Code(err)) {
			log.Fatal(err)
		}
		log.Print("trying again: ", err)
		check(broker.Close())
		time.Sleep(200 * time.Millisecond)
		connect()
	}
	failures = 0
}

// callError adds the code and the hint of the trailers to the error of a call.
func callError(err error, trailer metadata.MD) error {
	code := trailer.Get("barnabas-error-code")
	if err == nil || code == nil {
		return err
	}
	hint, malformed := url.PathUnescape(strings.Join(trailer.Get("barnabas-error-hint"), ""))
	check(malformed)
	return status.Errorf(status.Code(err), "%s: %s; hint: %s", code[0], status.Convert(err).Message(), hint)
}

// itemError gives the error of a topic or partition the status that error.proto names.
func itemError(e *pb.Error) error {
	if e == nil {
		return nil
	}
	code := codes.Unknown
	if value := e.Code.Descriptor().Values().ByNumber(e.Code.Number()); value != nil {
		code = codes.Code(proto.GetExtension(value.Options(), pb.E_Attributes).(*pb.ErrorAttributes).Status)
	}
	return status.Errorf(code, "%s: %s; hint: %s", strings.TrimPrefix(e.Code.String(), "ERROR_CODE_"), e.Message, e.Hint)
}

// murmur2 is the hash with which all clients choose the partition of a key.
func murmur2(key []byte) uint32 {
	const m = 0x5bd1e995
	hash := 0x9747b28c ^ uint32(len(key))
	for ; len(key) >= 4; key = key[4:] {
		word := binary.LittleEndian.Uint32(key) * m
		hash = hash*m ^ (word^word>>24)*m
	}
	for i, rest := range key {
		hash ^= uint32(rest) << (8 * i)
	}
	if len(key) > 0 {
		hash *= m
	}
	hash = (hash ^ hash>>13) * m
	return hash ^ hash>>15
}

func keyed(line []byte) *pb.Record {
	key, value, found := bytes.Cut(bytes.Clone(line), []byte(":"))
	if !found {
		log.Fatal("a line is not KEY:VALUE")
	}
	return &pb.Record{Key: key, Value: value}
}

func structured(records ...*pb.Record) *pb.ProduceBatch_Structured {
	return &pb.ProduceBatch_Structured{Structured: &pb.RecordBatch{Records: records}}
}

// produce sends each line to the given partition. If that is negative, a line
// is KEY:VALUE, and goes to the partition of its key.
func produce(topic *pb.TopicRef, given int32) {
	ctx := context.Background()
	var trailer metadata.MD
	var partitions uint32
	retry(func() error {
		request := &pb.DescribeTopicsRequest{Topics: []*pb.TopicRef{topic}}
		response, err := pb.NewDiscoveryClient(broker).DescribeTopics(ctx, request, grpc.Trailer(&trailer))
		if err != nil {
			return callError(err, trailer)
		}
		partitions = uint32(len(response.Topics[0].GetTopic().GetPartitions()))
		return itemError(response.Topics[0].Error)
	})
	var id *pb.InitProducerResponse
	retry(func() (err error) {
		id, err = pb.NewProducerClient(broker).InitProducer(ctx, &pb.InitProducerRequest{}, grpc.Trailer(&trailer))
		return callError(err, trailer)
	})
	sequences := map[int32]int32{} // The next one of each partition.
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 32<<20)
	for lines.Scan() {
		record, partition := &pb.Record{Value: lines.Bytes()}, given
		if given < 0 {
			record = keyed(lines.Bytes())
			partition = int32(murmur2(record.Key) & 0x7fffffff % partitions)
		}
		// A repeated request has the same sequence, so the line is stored once.
		request := &pb.ProduceRequest{Batches: []*pb.ProduceBatch{{
			Topic:     topic,
			Partition: &partition,
			Producer:  &pb.ProducerState{ProducerId: id.ProducerId, ProducerEpoch: id.ProducerEpoch, BaseSequence: sequences[partition]},
			Payload:   structured(record),
		}}}
		retry(func() error {
			response, err := pb.NewProducerClient(broker).Produce(ctx, request, grpc.Trailer(&trailer))
			if err != nil {
				return callError(err, trailer)
			}
			return itemError(response.Results[0].Error)
		})
		sequences[partition] = (sequences[partition] + 1) & 0x7fffffff
	}
	check(lines.Err())
}

// write commits all lines or none. The same id and sequence again store nothing.
func write(topic *pb.TopicRef, id string, sequence int64) {
	var records []*pb.Record
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 32<<20)
	for lines.Scan() {
		records = append(records, keyed(lines.Bytes()))
	}
	check(lines.Err())
	request := &pb.WriteRequest{TransactionalId: id, Sequence: sequence,
		Batches: []*pb.ProduceBatch{{Topic: topic, Payload: structured(records...)}}}
	retry(func() error {
		var trailer metadata.MD
		_, err := pb.NewTransactionsClient(broker).Write(context.Background(), request, grpc.Trailer(&trailer))
		return callError(err, trailer)
	})
}

func show(partition int32, record *pb.Record) error {
	key := ""
	if record.Key != nil {
		key = string(record.Key) + ":"
	}
	_, err := fmt.Printf("%d %d %s%s\n", partition, record.GetOffset(), key, record.Value)
	return err
}

// handle prints the records of one partition.
func handle(fetched *pb.FetchedPartition) error {
	if fetched.Error != nil {
		return itemError(fetched.Error)
	}
	for _, record := range fetched.GetStructured().GetRecords() {
		if err := show(fetched.Partition, record); err != nil {
			return err
		}
	}
	failures = 0
	return nil
}

// read continues at the offsets in next, and advances them.
func read(topic *pb.TopicRef, next map[int32]int64) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	request := &pb.TailRequest{
		Topic: topic,
		Begin: &pb.Position{At: &pb.Position_Start{Start: true}},
		Until: &pb.Position{At: &pb.Position_End{End: true}},
	}
	for partition, offset := range next {
		request.Positions = append(request.Positions,
			&pb.PollPartition{Partition: partition, Begin: &pb.Position{At: &pb.Position_Offset{Offset: offset}}})
	}
	stream, err := pb.NewConsumerClient(broker).Tail(ctx, request)
	if err != nil {
		return err
	}
	for {
		frame, err := stream.Recv()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return callError(err, stream.Trailer())
		}
		if fetched := frame.GetRecords(); fetched != nil {
			if err := handle(fetched); err != nil {
				return err
			}
			next[fetched.Partition] = fetched.NextOffset
		}
	}
}

// consume prints records. With an output topic, it also copies each there exactly once.
func consume(open *pb.ConsumeOpen, output string) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	call := pb.NewConsumerClient(broker).Consume
	if output != "" {
		call = pb.NewTransactionsClient(broker).Process
	}
	stream, err := call(ctx)
	if err != nil {
		return err
	}
	err = stream.Send(&pb.ConsumeRequest{Frame: &pb.ConsumeRequest_Open{Open: open}})
	for err == nil || err == io.EOF { // After EOF from Send, Recv has the cause.
		var frame *pb.ConsumeResponse
		if frame, err = stream.Recv(); err != nil {
			return callError(err, stream.Trailer())
		}
		if fetched := frame.GetRecords(); fetched != nil {
			err = handle(fetched)
		}
		if err == nil && frame.Sequence > 0 { // Commits the frame and asks for more.
			failures = 0
			done := &pb.ConsumeDone{Sequence: frame.Sequence}
			var copies []*pb.Record
			for _, record := range frame.GetRecords().GetStructured().GetRecords() {
				copies = append(copies, &pb.Record{Key: record.Key, Value: record.Value})
			}
			if output != "" && copies != nil {
				done.Outputs = []*pb.ProduceBatch{{Topic: &pb.TopicRef{Name: output}, Payload: structured(copies...)}}
			}
			err = stream.Send(&pb.ConsumeRequest{Frame: &pb.ConsumeRequest_Done{Done: done}})
		}
	}
	return err
}

// work prints and accepts the records of a queue. It rejects those without a value.
func work(queue string) {
	ctx := context.Background()
	var trailer metadata.MD
	for {
		var received *pb.ReceiveResponse
		retry(func() (err error) {
			request := &pb.ReceiveRequest{Queue: queue, WaitMs: 20_000}
			received, err = pb.NewQueuesClient(broker).Receive(ctx, request, grpc.Trailer(&trailer))
			if len(received.GetDeliveries()) == 0 && len(received.GetErrors()) > 0 {
				return itemError(received.Errors[0].Error)
			}
			return callError(err, trailer)
		})
		for _, delivery := range received.Deliveries {
			settlement := &pb.Settlement{Token: delivery.Token, Action: pb.SettleAction_SETTLE_ACTION_ACCEPT}
			if len(delivery.Record.Value) == 0 {
				settlement.Action, settlement.Reason = pb.SettleAction_SETTLE_ACTION_REJECT, "the record has no value"
			} else {
				check(show(delivery.Partition, delivery.Record))
			}
			retry(func() error {
				request := &pb.SettleRequest{Queue: queue, Settlements: []*pb.Settlement{settlement}}
				response, err := pb.NewQueuesClient(broker).Settle(ctx, request, grpc.Trailer(&trailer))
				if err != nil {
					return callError(err, trailer)
				}
				if response.Results[0].Error.GetCode() == pb.ErrorCode_ERROR_CODE_LEASE_LOST {
					return nil // The queue delivers the record again.
				}
				return itemError(response.Results[0].Error)
			})
		}
	}
}

func main() {
	const usage = "usage: BROKER,... produce TOPIC [PARTITION] | read TOPIC | consume TOPIC GROUP | " +
		"write TOPIC ID SEQUENCE | process TOPIC GROUP OUTPUT | work QUEUE"
	if len(os.Args) < 4 {
		log.Fatal(usage)
	}
	addresses = strings.Split(os.Args[1], ",")
	connect()
	verb, topic, rest := os.Args[2], &pb.TopicRef{Name: os.Args[3]}, os.Args[4:]
	switch {
	case verb == "produce" && len(rest) == 0:
		produce(topic, -1)
	case verb == "produce" && len(rest) == 1:
		partition, err := strconv.ParseUint(rest[0], 10, 31)
		check(err)
		produce(topic, int32(partition))
	case verb == "read" && len(rest) == 0:
		next := map[int32]int64{}
		retry(func() error { return read(topic, next) })
	case verb == "write" && len(rest) == 2:
		sequence, err := strconv.ParseInt(rest[1], 10, 64)
		check(err)
		write(topic, rest[0], sequence)
	case verb == "consume" && len(rest) == 1, verb == "process" && len(rest) == 2:
		output := strings.Join(rest[1:], "")
		// With the same id, a new stream replaces the member of the earlier one at once.
		open := &pb.ConsumeOpen{Group: rest[0], Topics: []string{topic.Name}, ConsumerId: rand.Text()}
		retry(func() error { return consume(open, output) })
	case verb == "work" && len(rest) == 0:
		work(os.Args[3])
	default:
		log.Fatal(usage)
	}
}
