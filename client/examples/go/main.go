// Produces the lines of standard input, or consumes as a member of a group.
// Both continue on another broker when one fails.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "example/barnabas/v1"
)

var brokers []*grpc.ClientConn // The first one is in use.
var failures int               // Since the last success.

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// retry calls attempt until it succeeds, each time with the next broker.
func retry(attempt func() error) {
	for err := attempt(); err != nil; err = attempt() {
		code := status.Code(err)
		if failures++; failures > 150 || code != codes.Unavailable && code != codes.DeadlineExceeded {
			log.Fatal(err)
		}
		log.Print("trying the next broker: ", err)
		brokers = append(brokers[1:], brokers[0])
		time.Sleep(200 * time.Millisecond)
	}
	failures = 0
}

// asStatus gives the error of a partition the status that error.proto names.
func asStatus(e *pb.Error) error {
	if e == nil {
		return nil
	}
	code := codes.Unknown
	if value := e.Code.Descriptor().Values().ByNumber(e.Code.Number()); value != nil {
		code = codes.Code(proto.GetExtension(value.Options(), pb.E_Attributes).(*pb.ErrorAttributes).Status)
	}
	return status.Errorf(code, "%s; %s", e.Message, e.Hint)
}

func produce(topic string, partition int32) {
	var id *pb.InitProducerResponse
	retry(func() (err error) {
		id, err = pb.NewProducerClient(brokers[0]).InitProducer(context.Background(), &pb.InitProducerRequest{})
		return err
	})
	lines := bufio.NewScanner(os.Stdin)
	for sequence := int32(0); lines.Scan(); sequence++ {
		// A repeated request has the same sequence, so the line is stored once.
		request := &pb.ProduceRequest{Batches: []*pb.ProduceBatch{{
			Topic:     &pb.TopicRef{Name: topic},
			Partition: &partition,
			Producer:  &pb.ProducerState{ProducerId: id.ProducerId, ProducerEpoch: id.ProducerEpoch, BaseSequence: sequence},
			Payload:   &pb.ProduceBatch_Structured{Structured: &pb.RecordBatch{Records: []*pb.Record{{Value: lines.Bytes()}}}},
		}}}
		retry(func() error {
			response, err := pb.NewProducerClient(brokers[0]).Produce(context.Background(), request)
			if err != nil {
				return err
			}
			return asStatus(response.Results[0].Error)
		})
	}
	check(lines.Err())
}

func consume(topic, group string) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stream, err := pb.NewConsumerClient(brokers[0]).Consume(ctx)
	if err != nil {
		return err
	}
	err = stream.Send(&pb.ConsumeRequest{Frame: &pb.ConsumeRequest_Open{Open: &pb.ConsumeOpen{Group: group, Topics: []string{topic}}}})
	for err == nil || err == io.EOF { // After EOF from Send, Recv has the cause.
		var frame *pb.ConsumeResponse
		if frame, err = stream.Recv(); err != nil {
			break
		}
		check(asStatus(frame.GetRecords().GetError()))
		for _, record := range frame.GetRecords().GetStructured().GetRecords() {
			fmt.Println(frame.GetRecords().Partition, record.GetOffset(), string(record.Value))
		}
		if frame.Sequence > 0 { // Commits the frame and asks for more.
			failures = 0
			err = stream.Send(&pb.ConsumeRequest{Frame: &pb.ConsumeRequest_Done{Done: &pb.ConsumeDone{Sequence: frame.Sequence}}})
		}
	}
	return err
}

func main() {
	if len(os.Args) != 5 || os.Args[2] != "produce" && os.Args[2] != "consume" {
		log.Fatal("usage: BROKER,... produce TOPIC PARTITION | BROKER,... consume TOPIC GROUP")
	}
	for _, address := range strings.Split(os.Args[1], ",") {
		broker, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second}), // Detects a silent broker.
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(33<<20)))
		check(err)
		brokers = append(brokers, broker)
	}
	if os.Args[2] == "consume" {
		retry(func() error { return consume(os.Args[3], os.Args[4]) })
		return
	}
	partition, err := strconv.ParseInt(os.Args[4], 10, 32)
	check(err)
	produce(os.Args[3], int32(partition))
}
