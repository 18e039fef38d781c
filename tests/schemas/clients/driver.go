// The driver for confluent-kafka-go and franz-go. See README.md.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"github.com/hamba/avro/v2"
	"github.com/jhump/protoreflect/desc/protoparse"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

type Record struct {
	Payload []byte `json:"payload"`
	Header  []byte `json:"header"`
}

type Job struct {
	Action, Client, URL, Topic, Type string
	Schema, Reference, Referenced    string
	Indexes                          []int
	Auto, InHeader                   bool
	Value                            json.RawMessage
	Record
}

type Money struct {
	Cents int `json:"cents" avro:"cents"`
}

type Order struct {
	Item  string   `json:"item" avro:"item"`
	Tags  []string `json:"tags" avro:"tags"`
	Price Money    `json:"price" avro:"price"`
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func newValue(job Job) any {
	if job.Type != "PROTOBUF" {
		return &Order{}
	}
	parser := protoparse.Parser{Accessor: protoparse.FileContentsFromMap(
		map[string]string{"order.proto": job.Schema, job.Reference: job.Referenced})}
	messages := must(parser.ParseFiles("order.proto"))[0].UnwrapFile().Messages()
	var message protoreflect.MessageDescriptor
	for _, index := range job.Indexes {
		// As in Confluent's Java client, the maps of a text have no index.
		for i := 0; i <= index; i++ {
			if message = messages.Get(i); message.IsMapEntry() {
				index++
			}
		}
		messages = message.Messages()
	}
	return dynamicpb.NewMessage(message)
}

func valueToWrite(job Job) any {
	value := newValue(job)
	if message, ok := value.(proto.Message); ok {
		check(protojson.Unmarshal(job.Value, message))
	} else {
		check(json.Unmarshal(job.Value, value))
	}
	return value
}

func writeConfluent(job Job) any {
	client := must(schemaregistry.NewClient(schemaregistry.NewConfig(job.URL)))
	config := *serde.NewSerializerConfig()
	config.AutoRegisterSchemas = job.Auto
	config.UseLatestVersion = !job.Auto && job.Type != "PROTOBUF"
	var writer serde.Serializer
	var base *serde.BaseSerializer
	switch job.Type {
	case "AVRO":
		made := must(avrov2.NewSerializer(client, serde.ValueSerde,
			&avrov2.SerializerConfig{SerializerConfig: config}))
		writer, base = made, &made.BaseSerializer
	case "JSON":
		made := must(jsonschema.NewSerializer(client, serde.ValueSerde,
			&jsonschema.SerializerConfig{SerializerConfig: config, EnableValidation: true}))
		writer, base = made, &made.BaseSerializer
	case "PROTOBUF":
		made := must(protobuf.NewSerializer(client, serde.ValueSerde,
			&protobuf.SerializerConfig{SerializerConfig: config}))
		writer, base = made, &made.BaseSerializer
	}
	if !job.InHeader {
		return Record{Payload: must(writer.Serialize(job.Topic, valueToWrite(job)))}
	}
	base.SchemaIDSerializer = serde.HeaderSchemaIDSerializer
	headers, payload, err := writer.SerializeWithHeaders(job.Topic, valueToWrite(job))
	check(err)
	return Record{payload, headers[0].Value}
}

func readConfluent(job Job) any {
	client := must(schemaregistry.NewClient(schemaregistry.NewConfig(job.URL)))
	var reader serde.Deserializer
	switch job.Type {
	case "AVRO":
		reader = must(avrov2.NewDeserializer(client, serde.ValueSerde,
			avrov2.NewDeserializerConfig()))
	case "JSON":
		reader = must(jsonschema.NewDeserializer(client, serde.ValueSerde,
			&jsonschema.DeserializerConfig{EnableValidation: true}))
	case "PROTOBUF":
		reader = must(protobuf.NewDeserializer(client, serde.ValueSerde,
			protobuf.NewDeserializerConfig()))
	}
	var headers []kafka.Header
	if job.InHeader {
		headers = []kafka.Header{{Key: "__value_schema_id", Value: job.Header}}
	}
	value := newValue(job)
	check(reader.DeserializeWithHeadersInto(job.Topic, headers, job.Payload, value))
	return value
}

func avroSchema(job Job) avro.Schema {
	names := &avro.SchemaCache{}
	if job.Referenced != "" {
		must(avro.ParseWithCache(job.Referenced, "", names))
	}
	return must(avro.ParseWithCache(job.Schema, "", names))
}

func writeFranz(job Job) any {
	client, ctx := must(sr.NewClient(sr.URLs(job.URL))), context.Background()
	find := client.LookupSchema
	if job.Auto {
		find = client.CreateSchema
	}
	schema := sr.Schema{Schema: job.Referenced}
	check(schema.Type.UnmarshalText([]byte(job.Type)))
	found := must(find(ctx, job.Reference, schema))
	schema.Schema = job.Schema
	schema.References = []sr.SchemaReference{
		{Name: job.Reference, Subject: found.Subject, Version: found.Version}}
	found = must(find(ctx, job.Topic+"-value", schema))
	payload := []byte(job.Value)
	switch job.Type {
	case "AVRO":
		payload = must(avro.Marshal(avroSchema(job), valueToWrite(job)))
	case "PROTOBUF":
		payload = must(proto.Marshal(valueToWrite(job).(proto.Message)))
	}
	var frame sr.ConfluentHeader
	if job.InHeader {
		return Record{payload, must(frame.AppendEncodeGUID(nil, found.GUID, job.Indexes))}
	}
	return Record{Payload: append(must(frame.AppendEncode(nil, found.ID, job.Indexes)), payload...)}
}

func readFranz(job Job) any {
	client, ctx := must(sr.NewClient(sr.URLs(job.URL))), context.Background()
	var frame sr.ConfluentHeader
	id, guid, payload, err := frame.DecodeIDOrGUID(append(job.Header, job.Payload...))
	check(err)
	var schema sr.Schema
	if guid == "" {
		schema = must(client.SchemaByID(ctx, id))
	} else {
		schema = must(client.SchemaByGUID(ctx, guid)).Schema
	}
	// The reader uses only the schemas that the registry returns.
	job = Job{Type: schema.Type.String(), Schema: schema.Schema}
	for _, each := range schema.References {
		job.Reference = each.Name
		job.Referenced = must(client.SchemaTextByVersion(ctx, each.Subject, each.Version))
	}
	var value any
	switch job.Type {
	case "AVRO":
		check(avro.Unmarshal(avroSchema(job), payload, &value))
	case "JSON":
		check(json.Unmarshal(payload, &value))
	case "PROTOBUF":
		job.Indexes, payload, err = frame.DecodeIndex(payload, 2)
		check(err)
		value = newValue(job)
		check(proto.Unmarshal(payload, value.(proto.Message)))
	}
	return value
}

func answer(job Job) (result any) {
	defer func() {
		if failure := recover(); failure != nil {
			result = map[string]string{"error": fmt.Sprint(failure)}
		}
	}()
	result = map[string]func(Job) any{
		"write confluent-go": writeConfluent, "read confluent-go": readConfluent,
		"write franz-go": writeFranz, "read franz-go": readFranz,
	}[job.Action+" "+job.Client](job)
	if message, ok := result.(proto.Message); ok {
		return json.RawMessage(must(protojson.Marshal(message)))
	}
	return result
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var job Job
		check(input.Decode(&job))
		check(json.NewEncoder(os.Stdout).Encode(answer(job)))
	}
}
