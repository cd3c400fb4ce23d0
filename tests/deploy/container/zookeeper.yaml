# A file in the style of those for Confluent's image, whose ZooKeeper was replaced as containers.md describes.
name: zookeeper

services:
  kafka:
    image: ${NARU_IMAGE}
    command: [/etc/confluent/docker/run]
    volumes: ["kafka:/var/lib/kafka/data"]
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:19092
      # The volume is not mounted here, which is a frequent mistake.
      KAFKA_LOG_DIRS: /tmp/kafka-logs
  zookeeper:
    image: ${NARU_IMAGE}
    volumes: ["coordinator:/var/lib/kafka/data"]
    environment:
      KAFKA_PROCESS_ROLES: controller
      KAFKA_NODE_ID: 1
      KAFKA_LISTENERS: CONTROLLER://:2181
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@zookeeper:2181

volumes:
  kafka:
  coordinator:
