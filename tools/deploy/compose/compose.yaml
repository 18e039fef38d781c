# One broker for development, without authentication.
# See docs/reference/containers.md.
#
#                    gRPC             Kafka's protocol   schema registry
#   from the host    127.0.0.1:9292   127.0.0.1:9092     http://127.0.0.1:8081
#   from a service   barnabas:19292   barnabas:19092     http://barnabas:8081
services:
  barnabas:
    image: barnabas:0.2.0
    # The image comes from `docker load`. No public registry has it.
    pull_policy: never
    environment:
      BARNABAS_DEV_NETWORK_HOST: barnabas
      BARNABAS_DEV_TOPICS: "orders:3"
    ports:
      - "127.0.0.1:9292:9292"
      - "127.0.0.1:9092:9092"
      - "127.0.0.1:8081:8081"
    volumes:
      - barnabas-data:/var/lib/barnabas
    healthcheck:
      # The image has no shell, so this must be a list that begins with CMD.
      test: [CMD, barnabas, dev, status]
      interval: 2s
      start_period: 30s
    read_only: true
    cap_drop: [ALL]

volumes:
  barnabas-data:
