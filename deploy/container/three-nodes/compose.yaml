# Three nodes, of which one may fail. Clients connect to localhost:9092 to 9094 from the host, and to naru-1:19092 and
# so on from other services. docs/operations/containers.md describes how to build the image.
name: naru-cluster

x-node: &node
  image: ${NARU_IMAGE:-naru:0.10.0}
  read_only: true
  restart: unless-stopped
  stop_grace_period: 30s

x-settings: &settings
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@naru-1:9093,2@naru-2:9093,3@naru-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: HOST://:9092,PLAINTEXT://:19092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
  # No topic is created before all three nodes have joined.
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3

services:
  naru-1:
    <<: *node
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["data-1:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,PLAINTEXT://naru-1:19092

  naru-2:
    <<: *node
    ports: ["127.0.0.1:9093:9092"]
    volumes: ["data-2:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9093,PLAINTEXT://naru-2:19092

  naru-3:
    <<: *node
    ports: ["127.0.0.1:9094:9092"]
    volumes: ["data-3:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9094,PLAINTEXT://naru-3:19092

volumes:
  data-1:
  data-2:
  data-3:
