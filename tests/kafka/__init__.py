"""What the tests with Kafka's clients share."""
