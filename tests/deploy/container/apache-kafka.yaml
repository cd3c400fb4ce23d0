# A file in the style of those for apache/kafka, with separate roles. Only the image is Naru's.
name: apache-kafka

x-common: &common
  CLUSTER_ID: q1Sh-9_ISia_zwGINzRvyQ
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@controller:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 1
  KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
  KAFKA_JMX_PORT: 9101
  KAFKA_LOG4J_ROOT_LOGLEVEL: WARN
  KAFKA_HEAP_OPTS: -Xms512m -Xmx512m

services:
  broker:
    image: ${NARU_IMAGE}
    volumes: ["broker:/tmp/kraft-combined-logs"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 2
      KAFKA_PROCESS_ROLES: broker
      KAFKA_LISTENERS: PLAINTEXT://broker:19092,PLAINTEXT_HOST://0.0.0.0:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker:19092,PLAINTEXT_HOST://localhost:29092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
  controller:
    image: ${NARU_IMAGE}
    volumes: ["controller:/tmp/kraft-combined-logs"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: controller
      KAFKA_LISTENERS: CONTROLLER://:9093

volumes:
  broker:
  controller:
