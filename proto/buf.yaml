version: v2
modules:
  - path: .
lint:
  use:
    - STANDARD
  except:
    # Services have no suffix: barnabas.v1.Producer, not ProducerService.
    - SERVICE_SUFFIX
  ignore:
    # Protos of other projects, whose names do not follow these rules.
    - google
    - grpc
  ignore_only:
    # Transactions.Process has the messages of Consumer.Consume, so that one
    # client can use both.
    RPC_REQUEST_RESPONSE_UNIQUE:
      - barnabas/v1/consumer.proto
      - barnabas/v1/transactions.proto
    RPC_REQUEST_STANDARD_NAME:
      - barnabas/v1/transactions.proto
    RPC_RESPONSE_STANDARD_NAME:
      - barnabas/v1/transactions.proto
breaking:
  use:
    - FILE
