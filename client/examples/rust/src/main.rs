//! Prints the records of a topic, through any broker.

pub mod protos {
    include!(concat!(env!("OUT_DIR"), "/protos.rs"));
}

use protos::barnabas::v1::{
    Position, TailRequest, TopicRef, consumer_client::ConsumerClient, fetched_partition::Payload,
    position::At, tail_response::Frame,
};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, broker, topic] = &arguments[..] else {
        return Err("usage: BROKER TOPIC".into());
    };
    let mut consumer = ConsumerClient::connect(format!("http://{broker}"))
        .await?
        .max_decoding_message_size(33 << 20);
    let request = TailRequest {
        topic: Some(TopicRef {
            name: topic.clone(),
            ..Default::default()
        }),
        begin: Some(Position {
            at: Some(At::Start(true)),
        }),
        until: Some(Position {
            at: Some(At::End(true)),
        }),
        ..Default::default()
    };
    let mut stream = consumer.tail(request).await?.into_inner();
    while let Some(response) = stream.message().await? {
        let Some(Frame::Records(fetched)) = response.frame else {
            continue;
        };
        if let Some(error) = fetched.error {
            return Err(error.message.into());
        }
        if let Some(Payload::Structured(batch)) = fetched.payload {
            for record in batch.records {
                let value = String::from_utf8_lossy(record.value());
                println!("{} {} {value}", fetched.partition, record.offset());
            }
        }
    }
    Ok(())
}
