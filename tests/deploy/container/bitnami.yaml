# A file in the style of those for Bitnami's image, with a dynamic quorum and the usual mount points of its volume.
name: bitnami

x-common: &common
  KAFKA_CFG_PROCESS_ROLES: controller,broker
  KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: kafka-0:9093,kafka-1:9093,kafka-2:9093
  KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CFG_LISTENERS: PLAINTEXT://:19092,SASL_PLAINTEXT://:9094,CONTROLLER://:9093
  KAFKA_CFG_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_CFG_NETWORK_TRUSTED: "true"
  KAFKA_CLIENT_USERS: ann
  KAFKA_CLIENT_PASSWORDS: secret

services:
  kafka-0:
    image: ${NARU_IMAGE}
    hostname: kafka-0
    volumes: ["kafka-0:/bitnami/kafka"]
    environment: {<<: *common, KAFKA_CFG_NODE_ID: 0}
  kafka-1:
    image: ${NARU_IMAGE}
    hostname: kafka-1
    volumes: ["kafka-1:/bitnami"]
    environment: {<<: *common, KAFKA_CFG_NODE_ID: 1}
  kafka-2:
    image: ${NARU_IMAGE}
    hostname: kafka-2
    volumes: ["kafka-2:/bitnami/kafka/data"]
    environment: {<<: *common, KAFKA_CFG_NODE_ID: 2}

volumes:
  kafka-0:
  kafka-1:
  kafka-2:
